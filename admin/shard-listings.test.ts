import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { messageIdRaw } from '../core/portable/id-format.ts';
import { trimJournal } from '../broker/runtime/journal/journal-scan.ts';
import { DIRECT, sendMany } from '../broker/runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../broker/runtime/testing/test-node.ts';
import { queryStore } from '../broker/service/testing/query-store.ts';
import { hex } from '../core/bytes.ts';
import { NO_ID } from '../core/commands/command.ts';
import { encodeId, getSlot } from '../core/ids.ts';
import type { Journal } from '../platform/journal/contract.ts';
import { findMessage } from '../platform/journal/find-message.ts';
import { scanConversations } from '../platform/journal/scan-conversations.ts';
import * as link from '../proto/gen/parley/broker/v1/link_pb.ts';
import { GroupService } from './groups.ts';

const JOURNAL = {
  method: 'Link.Journal',
  request: link.JournalQuerySchema,
  response: link.JournalAnswerSchema,
} as const;
const STORED = {
  method: 'Link.Stored',
  request: link.StoredQuerySchema,
  response: link.StoredAnswerSchema,
} as const;
const { shards } = TEST_LIMITS;
const SHARD: number = getSlot(DIRECT) % shards;

/** The shard flushes its only conversation after the reader has listed the stored ones. */
async function createJournal(trims: boolean): Promise<Journal> {
  const node = await TestNode.create();
  sendMany(node.connectGateway(), 1, 3);
  await node.time.settle();
  let reads = 0;
  return {
    stored: (shard, after) => queryStore(node, NO_ID, STORED, { shard, after }),
    readChanges: async (shard, after) => {
      assert.ok(reads < 10, 'the reader makes no progress');
      if (shard === SHARD && reads++ === 0) {
        await node.waitForFlush();
        const all = { sinceMs: Infinity, untilMs: Infinity, aboveIndex: Infinity };
        if (trims) await node.until(trimJournal(node.store.options.storage.state, shard, all));
      }
      return queryStore(node, NO_ID, JOURNAL, { shard, after });
    },
  };
}

for (const [event, trims] of [
  ['its first flush', false],
  ['a trim of its journal', true],
] as const)
  describe(`a listing of a shard that is interrupted by ${event}`, () => {
    it('finds the conversation for an export', async () => {
      const found: string[] = [];
      for await (const page of scanConversations(await createJournal(trims), SHARD))
        found.push(...page.map(hex));
      assert.deepEqual(found, [hex(DIRECT)]);
    });

    it('finds the conversation of a message ID', async () => {
      const id = encodeId('msg', messageIdRaw(1000, 1, DIRECT));
      const found = await findMessage(id, { journal: await createJournal(trims), shards });
      assert.equal(hex(found.conversation), hex(DIRECT));
    });

    it('reaches the conversation and the end of the list of groups', async () => {
      const read: string[] = [];
      const readDetails = async (raw: Uint8Array) => void read.push(hex(raw));
      const query = async () => ({ unindexed: true });
      const service = new GroupService({
        broker: { journal: await createJournal(trims), readDetails, query },
        shards,
        clock: { monotonicMs: () => 0 },
      } as never);
      const { next } = await service.listGroups({ search: '', after: '', limit: 0 });
      assert.deepEqual([read, next], [[hex(DIRECT)], '']);
    });
  });
