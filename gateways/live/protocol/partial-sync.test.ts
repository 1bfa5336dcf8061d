import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { directConversationRaw, encodeId, getSlot, newRawId } from '../../../core/ids.ts';
import { messageIdRaw } from '../../../core/portable/id-format.ts';
import { joinIds, splitIds } from '../../../api/sync/changes.ts';
import type { RoutineRequest } from '../../../api/routines/routine.ts';
import { findVeto } from '../../../api/messages/send-veto.ts';
import {
  decodeSyncToken,
  packIndexes,
  unpackIndexes,
  type SyncPosition,
} from '../../../api/sync/sync-token.ts';
import { newConversationRaw } from '../../testing/new-conversation.ts';
import { createRowEvent, SCRIPT_EPOCH, ScriptedProtocol } from '../../testing/scripted-protocol.ts';
import { SEND_PATHS } from '../../../api/messages/send-paths.ts';

type Query = Extract<RoutineRequest, { ask: 'query' }>;

interface Request {
  readonly allowPartial?: boolean;
  readonly skipShards?: number[];
  readonly shards: readonly { shard: number; conversations: Uint8Array }[];
  readonly conversations: Uint8Array;
}

interface Page {
  readonly conversations: readonly { conversationId: string }[];
  readonly nextPageToken: string;
  readonly syncToken: string;
  readonly unavailable?: object;
}

const SHARD_DOWN = new ParleyError('SHARD_UNAVAILABLE', 'this shard has no leader');
/** The position in `createResumeToken`. */
const SINCE_INDEXES = [5, 0, 7];
const SINCE = { accountSequence: 3, pairs: packIndexes(SINCE_INDEXES.entries()) };
const getShard = (raw: Uint8Array): number => getSlot(raw) % 4;
const toId = (raw: Uint8Array): string => encodeId('cnv', raw);

function createIn(shard: number): Uint8Array {
  for (;;) {
    const raw = newConversationRaw();
    if (getShard(raw) === shard) return raw;
  }
}

/** A connection to four shards. Every conversation has changed, and every feed is at index 50. */
class Fixture {
  readonly script = new ScriptedProtocol({ pingIntervalMs: 1e9 });
  readonly home = getShard(this.script.caller.user);
  readonly down = this.home === 0 ? 2 : 0;
  readonly healthy = createIn(this.home === 1 ? 3 : 1);
  readonly lost = createIn(this.down);
  open = [this.healthy, this.lost];
  left: Uint8Array[] = [];

  constructor() {
    this.script.positions.fill(50);
    this.script.unavailableShards.add(this.down);
  }

  resume(features: string[], cursorsOf: readonly Uint8Array[] = []): void {
    const cursors = cursorsOf.map((raw) => ({
      conversationId: toId(raw),
      epoch: SCRIPT_EPOCH,
      sequence: 2,
    }));
    this.script.connect({
      features,
      resume: { syncToken: this.script.createResumeToken(), cursors },
    });
  }

  list(request: object): Page | undefined {
    const { script } = this;
    script.request({ call: { method: 'Sync.ListConversations', request } });
    this.serve();
    const result = script.effects.find((one) => one.is === 'result' && one.id === script.lastId);
    return result?.is === 'result' ? (result.response as Page) : undefined;
  }

  /** A token names only the shards of the two conversations. */
  buildPairs(lostIndex = 0): number[] {
    return packIndexes([
      [getShard(this.healthy), 50],
      [this.down, lostIndex],
    ]);
  }

  /** Responds to all pending requests. */
  serve(): void {
    for (let next = this.script.running[0]; next !== undefined; next = this.script.running[0]) {
      const [request] = next.asks;
      const outcome = request?.ask === 'query' ? this.#answer(request) : [];
      if (outcome instanceof ParleyError) next.reject(outcome);
      else next.respond(outcome);
    }
  }

  recover(): void {
    this.script.unavailableShards.clear();
    this.script.frames.length = 0;
    this.script.advance(2000);
    this.serve();
  }

  /** The position in the latest sync token. */
  get position(): SyncPosition | undefined {
    const tokens = this.script.frames.flatMap(({ token, caughtUp }) => token ?? caughtUp ?? []);
    const { syncToken = '' } = (tokens.at(-1) ?? {}) as { syncToken?: string };
    return decodeSyncToken(syncToken, this.script.caller.user)?.position;
  }

  get reports(): unknown[] {
    return this.script.frames.flatMap(({ unavailable }) => unavailable ?? []);
  }

  get gaps(): unknown[] {
    return this.script.frames.flatMap(
      ({ gap }) => (gap as { conversationId?: string } | undefined)?.conversationId ?? [],
    );
  }

  #answer(query: Query): object {
    const request = query.request as Request;
    const down = this.script.unavailableShards;
    if (query.method === 'Link.Directory') return this.#readDirectory(request);
    if (query.method === 'Link.Changed') {
      if (request.shards.some(({ shard }) => down.has(shard))) return SHARD_DOWN;
      return {
        shards: request.shards.map(({ shard, conversations }) => ({
          shard,
          askedAtIndex: 40,
          changed: conversations,
          changeTimeMs: [9, 9],
        })),
      };
    }
    if (query.method === 'Link.CatchUp')
      return down.has(getShard(query.key))
        ? SHARD_DOWN
        : { rows: [{ sequence: 3 }], head: 3, epoch: SCRIPT_EPOCH, gapFrom: 0 };
    const raws = splitIds(request.conversations);
    if (raws.some((raw) => down.has(getShard(raw)))) return SHARD_DOWN;
    const ids = raws.map(toId).filter((id) => !this.left.map(toId).includes(id));
    return { conversations: ids.map((conversationId) => ({ conversationId })), recent: [] };
  }

  #readDirectory({ skipShards = [] }: Request): object {
    const down = this.script.unavailableShards;
    if (down.has(this.home) || [...down].some((shard) => !skipShards.includes(shard)))
      return SHARD_DOWN;
    return {
      open: joinIds(this.open),
      left: joinIds(this.left),
      joined: joinIds([]),
      accountSequence: 4,
      unconfirmedShards: skipShards,
    };
  }
}

describe('a resume with an unavailable shard', () => {
  it('sends the healthy part, names the rest, and holds the token back for it', () => {
    const fixture = new Fixture();
    const { script, down, healthy, lost } = fixture;
    fixture.resume(['partialSync'], [lost, healthy]);
    fixture.serve();
    assert.deepEqual(script.kinds, ['ready', 'conversations', 'rows', 'unavailable', 'caughtUp']);
    assert.deepEqual(fixture.reports, [{ conversationIds: [toId(lost)] }]);
    assert.deepEqual(fixture.position, {
      accountSequence: SINCE.accountSequence,
      pairs: fixture.buildPairs(SINCE_INDEXES[down]),
    });
  });

  it('sends no queries while the shard is down, and catches up without a resync when it is back', () => {
    const fixture = new Fixture();
    const { script, healthy, lost } = fixture;
    fixture.resume(['partialSync']);
    fixture.serve();
    script.seen.set(toId(healthy), 9).set(toId(lost), 9);
    script.advance(60_000);
    assert.equal(script.running.length, 0);
    fixture.recover();
    assert.deepEqual([fixture.gaps, fixture.reports], [[toId(lost)], [{}]]);
    script.advance(11_000);
    assert.deepEqual(fixture.position, { accountSequence: 4, pairs: fixture.buildPairs(50) });
    assert.deepEqual([script.closed, script.noticed.missedPushes], [0, 0]);
  });

  it('reports a removal from an unavailable conversation once the shard is back', () => {
    const fixture = new Fixture();
    fixture.open = [fixture.healthy];
    fixture.left = [fixture.lost];
    fixture.resume(['partialSync']);
    fixture.serve();
    assert.equal(fixture.position?.accountSequence, SINCE.accountSequence);
    fixture.recover();
    assert.deepEqual(fixture.script.frames[0], {
      conversations: { removed: [toId(fixture.lost)] },
    });
  });

  it('withholds caughtUp and tokens from a client without partialSync until its data is complete', () => {
    const fixture = new Fixture();
    const { script } = fixture;
    fixture.resume([]);
    fixture.serve();
    script.run((protocol) =>
      protocol.deliver(createRowEvent({ conversationId: toId(fixture.healthy) })),
    );
    script.advance(60_000);
    assert.deepEqual(script.kinds, ['ready', 'conversations']);
    fixture.recover();
    assert.ok(fixture.gaps.includes(toId(fixture.lost)));
    assert.deepEqual([script.kinds.at(-1), fixture.reports, script.closed], ['caughtUp', [], 0]);
  });

  it('does not delay a client that has no conversation there, but still holds that shard back', () => {
    const fixture = new Fixture();
    fixture.open = [fixture.healthy];
    fixture.resume([]);
    fixture.serve();
    assert.deepEqual(fixture.script.kinds, ['ready', 'conversations', 'caughtUp']);
    const indexes = unpackIndexes(fixture.position?.pairs ?? []);
    assert.equal(indexes.get(fixture.down), SINCE_INDEXES[fixture.down]);
  });

  it('catches up the cursors in healthy shards and keeps the token if the account log is unavailable', () => {
    const fixture = new Fixture();
    const { script } = fixture;
    script.unavailableShards.add(fixture.home);
    fixture.resume(['partialSync'], [fixture.lost, fixture.healthy]);
    fixture.serve();
    assert.deepEqual(script.kinds, ['ready', 'rows', 'unavailable', 'caughtUp']);
    assert.deepEqual(fixture.reports, [{ all: true }]);
    assert.deepEqual(fixture.position, SINCE);
  });

  it('continues without a shard that fails during the resume', () => {
    const fixture = new Fixture();
    fixture.script.unavailableShards.clear();
    fixture.resume(['partialSync']);
    fixture.script.unavailableShards.add(fixture.down);
    fixture.serve();
    assert.deepEqual(fixture.reports, [{ conversationIds: [toId(fixture.lost)] }]);
  });

  it('stays open after a timeout, reports held rows as a gap, and retries', () => {
    const fixture = new Fixture();
    const { script, healthy } = fixture;
    fixture.resume(['partialSync'], [healthy]);
    script.run((protocol) =>
      protocol.deliver(createRowEvent({ conversationId: toId(healthy), sequence: 5 })),
    );
    script.running[0]?.reject(new ParleyError('DEADLINE', 'no response'));
    assert.deepEqual([fixture.gaps, fixture.reports], [[toId(healthy)], [{ all: true }]]);
    assert.deepEqual(fixture.position, SINCE);
    fixture.recover();
    assert.deepEqual([fixture.gaps.length, fixture.reports, script.closed], [2, [{}], 0]);
  });
});

describe('an outage that begins after a client has caught up', () => {
  function connectBeforeOutage(features: string[]): Fixture {
    const fixture = new Fixture();
    fixture.script.unavailableShards.clear();
    fixture.resume(features);
    fixture.serve();
    fixture.script.unavailableShards.add(fixture.down);
    return fixture;
  }
  const tick = ({ script }: Fixture): unknown =>
    script.run((protocol) => protocol.tick(script.nowMs));

  it('is reported at the next timer event, and checked only once', () => {
    const fixture = connectBeforeOutage(['partialSync']);
    tick(fixture);
    fixture.serve();
    assert.deepEqual(fixture.reports, [{ conversationIds: [toId(fixture.lost)] }]);
    tick(fixture);
    assert.equal(fixture.script.running.length, 0);
    fixture.recover();
    assert.deepEqual(fixture.reports, [{}]);
  });

  it('is reported when the user opens a conversation', () => {
    const fixture = connectBeforeOutage(['partialSync']);
    fixture.script.frame({ focus: { conversations: [toId(fixture.lost)] } });
    fixture.serve();
    assert.deepEqual(fixture.reports, [{ conversationIds: [toId(fixture.lost)] }]);
  });

  it('causes no query for a client without partialSync', () => {
    const fixture = connectBeforeOutage([]);
    tick(fixture);
    assert.equal(fixture.script.running.length, 0);
  });
});

describe('a conversation list with an unavailable shard', () => {
  it('fails without waiting for that shard, and names the alternative', () => {
    const fixture = new Fixture();
    fixture.script.connect();
    fixture.list({});
    assert.match(JSON.stringify(fixture.script.frames.at(-1)), /SHARD_UNAVAILABLE.*allowPartial/);
  });

  it('fails unless the caller allows a partial list', () => {
    const fixture = new Fixture();
    fixture.script.connect();
    assert.equal(fixture.list({}), undefined);
    const page = fixture.list({ allowPartial: true });
    assert.deepEqual(page?.conversations, [{ conversationId: toId(fixture.healthy) }]);
    assert.deepEqual(page.unavailable, { conversationIds: [toId(fixture.lost)] });
    assert.equal(page.syncToken, '');
    fixture.script.advance(11_000);
    assert.ok(!fixture.script.kinds.includes('token'));
  });

  it('ends without a sync token even if the shard is back for the last page', () => {
    const fixture = new Fixture();
    fixture.open = [fixture.healthy, createIn(fixture.home)];
    fixture.script.connect();
    const pageToken = fixture.list({ allowPartial: true, pageSize: 1 })?.nextPageToken;
    fixture.recover();
    const last = fixture.list({ allowPartial: true, pageToken });
    assert.deepEqual([last?.conversations.length, last?.syncToken, last?.unavailable], [1, '', {}]);
    assert.equal(fixture.list({ pageToken }), undefined, 'a strict list rejects the page token');
  });

  it('is complete when all shards are available', () => {
    const fixture = new Fixture();
    fixture.script.connect();
    fixture.recover();
    const page = fixture.list({ allowPartial: true });
    assert.deepEqual([page?.conversations.length, page?.unavailable], [2, undefined]);
    assert.notEqual(page?.syncToken, '');
  });
});

describe('other requests with an unavailable shard', () => {
  it('watch the presence of the peers in healthy shards, and of the others after a resync', () => {
    const fixture = new Fixture();
    const { script } = fixture;
    const findPeer = (isDown: boolean): Uint8Array => {
      for (;;) {
        const peer = newRawId(7);
        const shard = getShard(directConversationRaw(script.caller.user, peer));
        if ((shard === fixture.down) === isDown) return peer;
      }
    };
    const peers = [findPeer(false), findPeer(true)];
    script.connect().frame({ focus: { users: peers.map((peer) => encodeId('usr', peer)) } });
    fixture.serve();
    assert.equal(script.take('watch').users.length, 1);
    fixture.recover();
    script.run((protocol) => protocol.resync(script.nowMs));
    fixture.serve();
    assert.equal(script.take('watch').users.length, 2);
  });

  it('fail a forward instead of rejecting it for good if its source may be in that shard', () => {
    const { script, lost } = new Fixture();
    const send = { forwardOf: messageIdRaw(1000, 1, lost), mediaIds: [] };
    const routine = findVeto(send as unknown as Parameters<typeof findVeto>[0], script.caller, {
      path: SEND_PATHS.client,
    });
    const [first] = routine.next([]).value as readonly Query[];
    assert.equal(
      (first?.request as { skipDeliveryWait?: boolean } | undefined)?.skipDeliveryWait,
      true,
    );
    assert.equal(routine.next([{ open: joinIds([]) }]).done, false);
    assert.throws(() => routine.throw(SHARD_DOWN), { reason: 'SHARD_UNAVAILABLE' });
  });
});
