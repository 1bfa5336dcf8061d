import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { getCodec } from '../../proto/codec.ts';
import { NoticeSchema } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { TracedDelivery } from './push-tables.ts';
import { completeTrace } from './push-trace.ts';
import { MemoryLedger } from './testing/memory-ledger.ts';
import { MemoryUnreadStore } from './testing/memory-unread-store.ts';

describe('the push trace', () => {
  it('returns the recorded deliveries while the unread store is unavailable', async () => {
    const time = new VirtualTime();
    const stores = { tables: new MemoryLedger(time), unread: new MemoryUnreadStore(time) };
    stores.unread.load = () => Promise.reject(new Error('Redis is unavailable'));
    const notice = getCodec(NoticeSchema).fromJson({ messages: [{ sequence: 1 }] });
    const delivery: TracedDelivery = {
      ...{ device: 'phone', conversation: 'group', sequence: 1, user: 'ann', timeMs: 0 },
      ...{ provider: 'fcm', state: 'waiting', dueMs: 0, log: [] },
      kind: 'message',
    };
    const found = { conversation: 'group', notice, epoch: 1, index: 1 };
    assert.deepEqual(await completeTrace(stores, [delivery], found), [delivery]);
    await assert.rejects(completeTrace(stores, [], found), /Redis is unavailable/);
  });
});
