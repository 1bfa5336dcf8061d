import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import { newConversationRaw } from '../../testing/new-conversation.ts';
import {
  createCaller,
  createRowEvent,
  SCRIPT_EPOCH as epoch,
  ScriptedProtocol,
} from '../../testing/scripted-protocol.ts';
import { prefetch } from './catch-up-prefetch.ts';

/** Resumes conversations that have these numbers of new rows, and reports what the client receives. */
function runResume(backlogs: readonly number[], hasRegions: boolean, hasLiveRow = false) {
  const script = new ScriptedProtocol();
  if (hasRegions) script.features.push('regions');
  const raws = backlogs.map(() => newConversationRaw());
  const ids: string[] = raws.map((raw) => encodeId('cnv', raw));
  const heads = [...backlogs];
  const [open, none] = [Buffer.concat(raws), new Uint8Array()];
  const cursors = ids.map((conversationId) => ({ conversationId, epoch, sequence: 0 }));
  script.connect({ resume: { syncToken: script.createResumeToken(), cursors } });
  script.running[0]?.respond({ open, left: none, joined: none, accountSequence: 4 });
  script.running[0]?.respond({
    shards: [{ shard: 0, askedAtIndex: 40, changed: open, changeTimeMs: [] }],
  });
  let rounds = 0;
  for (let step = script.running[0]; step !== undefined; step = script.running[0]) {
    const answers = step.asks.map((ask, i) => {
      if (ask.ask !== 'query' || ask.method !== 'Link.CatchUp') return { conversations: [] };
      if (i === 0) rounds++;
      const { conversationId, rowsMax } = ask.request as {
        conversationId: string;
        rowsMax: number;
      };
      const head = heads[ids.indexOf(conversationId)] ?? 0;
      const rows = Array.from({ length: head > rowsMax ? 0 : head }, (_, at) => ({
        sequence: at + 1,
      }));
      return { rows, head, epoch, gapFrom: head > rowsMax ? 1 : 0 };
    });
    if (hasLiveRow && answers.length > 1) {
      const row = createRowEvent({ conversationId: ids[1] ?? '', sequence: ++heads[1]! });
      script.run((protocol) => protocol.deliver(row));
    }
    step.respond(...answers);
  }
  assert.equal(script.kinds.at(-1), 'caughtUp');
  const frames = script.frames.filter(({ rows, gap }) => rows !== undefined || gap !== undefined);
  return {
    rounds,
    received: JSON.stringify(frames).replaceAll(/cnv_[\w-]+/g, (id) => `${ids.indexOf(id)}`),
  };
}

describe('a resume across regions', () => {
  it('reads 50 conversations in one round instead of 50 (R223)', () => {
    const backlogs = Array.from({ length: 50 }, () => 3);
    assert.deepEqual(
      [true, false].map((hasRegions) => runResume(backlogs, hasRegions).rounds),
      [1, 50],
    );
  });

  it('pushes the same rows and gaps as a sequential resume', () => {
    for (const backlogs of [
      [1, 0, 2],
      [100, 5, 900, 100, 100, 3],
      [250, 7, 6, 1, 0],
      Array.from({ length: 50 }, (_, i) => i),
    ])
      assert.equal(runResume(backlogs, true).received, runResume(backlogs, false).received);
  });

  it('reads a conversation again if it changed after the prefetch', () => {
    assert.equal(runResume([1, 1], true, true).received, runResume([1, 2], false).received);
  });

  it('limits the reads in flight per gateway, and frees the share of a resume that fails', () => {
    const context = { features: ['regions'] } as unknown as GatewayContext;
    const cursors = Array.from({ length: 50 }, () => ({
      conversation: newRawId(1),
      conversationId: '',
      epoch,
      sequence: 0,
    }));
    const routines = Array.from({ length: 30 }, () => prefetch(createCaller(), context, cursors));
    assert.equal(routines.filter((routine) => routine.next().done === false).length, 20);
    assert.throws(() => routines[0]?.throw(new Error('unavailable')), /unavailable/);
    assert.equal(prefetch(createCaller(), context, cursors).next().done, false);
  });
});
