import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { buildMarkCommand } from '../../../../broker/conversation/test-kit.ts';
import { ANA, BO, DIRECT, buildMessage } from '../../../../broker/runtime/testing/test-commands.ts';
import { advanceTime, TestNode } from '../../../../broker/runtime/testing/test-node.ts';
import { queryStore } from '../../../../broker/service/testing/query-store.ts';
import { text } from '../../../../core/bytes.ts';
import { NO_ID } from '../../../../core/commands/command.ts';
import { getCodec } from '../../../../proto/codec.ts';
import {
  StandingAnswerSchema,
  StandingQuerySchema,
} from '../../../../proto/gen/parley/broker/v1/link_pb.ts';
import { ContentSchema } from '../../../../proto/gen/parley/v1/content_pb.ts';
import type { Revocation } from '../contract.ts';
import { toRevocations } from './conversation-entries.ts';
import { replayEntries, type ReplayTarget } from './replay-entries.ts';

const body = getCodec(ContentSchema)
  .encode({ message: { text: { body: 'text' } } })
  .slice();
const STATE = {
  method: 'Link.Standing',
  request: StandingQuerySchema,
  response: StandingAnswerSchema,
} as const;

function toTarget(node: TestNode): ReplayTarget {
  const { shard } = node.store.units[node.store.reads.getShard(DIRECT)] ?? assert.fail();
  const propose = (command: Uint8Array): Promise<{ replayed: boolean }> =>
    node.until(
      new Promise((resolve, reject) => {
        const head = node.store.units[shard.shard]?.machine.view(DIRECT)?.head;
        const onCommit = (): void =>
          resolve({ replayed: node.store.units[shard.shard]?.machine.view(DIRECT)?.head === head });
        shard.receive(command, { onCommit, refused: () => reject(new Error('rejected')) }, 0);
      }),
    );
  const journal: ReplayTarget['broker']['journal'] = {
    readState: (conversation, reached) =>
      queryStore(node, NO_ID, STATE, { conversation, ...reached }),
  };
  return { broker: { propose, journal, readDetails: async () => ({}) }, isLocal: () => true };
}

async function listStored(node: TestNode): Promise<number[]> {
  const { messages } = await queryStore(node, NO_ID, STATE, { conversation: DIRECT });
  return messages.filter(({ deleted }) => !deleted).map(({ sequence }) => sequence);
}

async function readEntries(node: TestNode): Promise<Revocation[]> {
  const { reads } = node.store;
  const page = await node.until(reads.readAccess(reads.getShard(DIRECT), { after: 0, epoch: 0 }));
  return page.values
    .flatMap((value) => toRevocations(JSON.parse(text(value))))
    .map(({ key: id, detail = {}, ...rest }) => ({
      ...rest,
      id,
      detail,
      position: 0,
      isUndone: false,
    }));
}

describe('a restore under a longer retention period', () => {
  /** Every node gets the same messages at the same times. The first scan finds only the first four overdue. */
  async function start(limits: object, read: number): Promise<TestNode> {
    const node = await TestNode.create({ limits });
    const gateway = node.connectGateway();
    for (const n of [1, 2, 3, 4]) gateway.command(buildMessage(n, { body }));
    await advanceTime(node, 45_000);
    for (const user of [ANA, BO]) gateway.command(buildMarkCommand(DIRECT, user, { read }));
    gateway.command(buildMessage(5, { body }));
    // The last message is now overdue too, but no scan has deleted it.
    await advanceTime(node, 90_000);
    return node;
  }

  for (const read of [1, 4])
    it(`deletes exactly what retention deleted, if the backup's members have read ${read} of the messages`, async () => {
      const live = await start({ historyMs: 30_000 }, 2);
      assert.deepEqual(await listStored(live), [5]);
      const entries = await readEntries(live);
      const restored = await start({}, read);
      const { outcomes } = await replayEntries(toTarget(restored), entries);
      assert.deepEqual(await listStored(restored), [5]);
      assert.deepEqual([...outcomes.values()], ['applied']);
      const again = await replayEntries(toTarget(restored), entries);
      assert.deepEqual([...again.outcomes.values()], ['unchanged']);
      assert.deepEqual(await readEntries(restored), []);
    });

  it('keeps later messages that reuse the sequence numbers', async () => {
    const entries = await readEntries(await start({ historyMs: 30_000 }, 2));
    const restored = await TestNode.create();
    const gateway = restored.connectGateway();
    gateway.command(buildMessage(1, { body }));
    await advanceTime(restored, 120_000);
    gateway.command(buildMessage(2, { body }));
    await restored.time.settle();
    await replayEntries(toTarget(restored), entries);
    assert.deepEqual(await listStored(restored), [2]);
  });
});
