import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { retryError } from '../../../core/errors.ts';
import type { ReceiptsPayload } from '../../../core/wire/link-payload.ts';
import { BODY_KIND } from '../../../core/commands/row.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { testId, getSequence, Shard, type SendOptions } from '../../conversation/test-kit.ts';
import { Planner } from '../../fanout/planner.ts';
import type { Routes } from '../../fanout/routes.ts';
import type { BlockReads } from '../rows/block-reads.ts';
import { GroupCounts } from './group-counts.ts';

const GROUPS = 5;
const [AUTHOR, READER] = [testId(1), testId(2)];

/** A clock that advances by more than a time slice on every read. */
class SlowTime extends VirtualTime {
  override monotonicMs(): number {
    this.skip(3);
    return super.monotonicMs();
  }
}

function setUpCounts(
  shard: Shard,
  options: Partial<ConstructorParameters<typeof GroupCounts>[0]> = {},
): {
  readonly counts: GroupCounts;
  readonly notified: ReceiptsPayload[];
  readonly time: VirtualTime;
} {
  const notified: ReceiptsPayload[] = [];
  const time = new SlowTime();
  const outlet = { planned: [], isWritable: true };
  const routes = { get: () => [{ outlet, handle: 1 }] } as unknown as Routes;
  const planner = new Planner({ routes, render: () => new Uint8Array(0), headsMembersMin: 100 });
  planner.sendReceipts = (_place, _id, { payload }) => void notified.push(payload);
  const counts = new GroupCounts({
    machines: [shard.machine],
    planner,
    routes,
    getEpoch: () => 1,
    clock: time,
    timers: time,
    loadConversation: () => Promise.resolve(),
    ...options,
  });
  const peekLatest = ({ conversation }: { conversation: Uint8Array }): Uint8Array[] =>
    shard.rows.get(conversation.join()) ?? [];
  counts.setReads({ peekLatest } as unknown as BlockReads);
  return { counts, notified, time };
}

/** Returns a group in which the reader has not read row 2, which is deleted. */
function createGroupWithDelete(shard: Shard): Uint8Array {
  const { id } = shard.createGroup(AUTHOR, [READER]);
  const sent = { to: id, from: AUTHOR, outbox: testId(1, 7) };
  const target = getSequence(shard.send({ ...sent, clientSeq: 1 }));
  shard.send({ ...sent, clientSeq: 2, after: 1, bodyKind: BODY_KIND.delete, target });
  return id;
}

describe('receipt counts of many busy groups', () => {
  it('yield to the event loop between groups, and never overlap two sweeps', async () => {
    const shard = new Shard();
    const groups = Array.from({ length: GROUPS }, (_, i) => {
      const { id } = shard.createGroup(AUTHOR, [READER], {}, i + 1);
      const sent = { to: id, from: AUTHOR, outbox: testId(i, 7), clientSeq: 1 };
      shard.mark(id, READER, { read: getSequence(shard.send(sent)) });
      return id;
    });
    const { counts, notified, time } = setUpCounts(shard);
    for (const id of groups) counts.onMarker(0, id);
    const swept = counts.sweep();
    assert.equal(notified.length, 1);
    await counts.sweep();
    assert.equal(notified.length, 1);
    await time.settle();
    await swept;
    const items = [{ sequence: 2, of: 1, queued: 0, delivered: 1, read: 1 }];
    assert.deepEqual(
      notified,
      Array.from({ length: GROUPS }, () => ({ is: 'counts', items })),
    );
  });
});

describe('unread counts after messages are deleted', () => {
  it('are sent once to each group member, however many messages were deleted, yielding to the event loop in between', async () => {
    const shard = new Shard();
    const readers = Array.from({ length: 20 }, (_, i) => testId(i + 2));
    const { id } = shard.createGroup(AUTHOR, readers);
    const { counts, notified, time } = setUpCounts(shard);
    const send = (clientSeq: number, more: Partial<SendOptions> = {}): number => {
      const after = clientSeq - 1;
      return getSequence(
        shard.send({ to: id, from: AUTHOR, outbox: testId(1, 7), clientSeq, after, ...more }),
      );
    };
    const sent = [1, 2, 3].map((clientSeq) => send(clientSeq));
    shard.mark(id, READER, { read: sent.at(-1) ?? 0 });
    for (const [i, target] of sent.slice(1).entries()) {
      send(4 + i, { bodyKind: BODY_KIND.delete, target });
      counts.onDelete(0, id, target, true);
    }
    const swept = counts.sweep();
    assert.ok(notified.length <= 1);
    await time.settle();
    await swept;
    // The author does not have any unread messages. The member who had already read the messages is not notified.
    const unread = notified.map((payload) => payload.is === 'me' && payload.unreadCount);
    assert.deepEqual(unread, [0, ...readers.slice(1).map(() => 1)]);
  });

  it('are sent by a former follower once a gateway resumes the feed', async () => {
    const shard = new Shard();
    const id = createGroupWithDelete(shard);
    const { counts, notified, time } = setUpCounts(shard);
    counts.onDelete(0, id, 2, false);
    await Promise.all([counts.sweep(), time.settle()]);
    assert.equal(notified.length, 0);
    counts.repeatUnreadCounts(0);
    await Promise.all([counts.sweep(), time.settle()]);
    assert.ok(notified.some((payload) => payload.is === 'me'));
  });

  it('are sent in a later sweep if the store is too busy to load the conversation', async () => {
    const shard = new Shard();
    const id = createGroupWithDelete(shard);
    const machines = [new Shard().machine];
    const { counts, notified, time } = setUpCounts(shard, {
      machines,
      loadConversation: () => Promise.reject(retryError('OVERLOADED', 'too many loads')),
    });
    counts.onDelete(0, id, 2, true);
    await Promise.all([counts.sweep(), time.settle()]);
    assert.equal(notified.length, 0);
    machines[0] = shard.machine;
    await Promise.all([counts.sweep(), time.settle()]);
    assert.equal(notified.length, 2);
  });

  it('are sent from the shard to which a split has moved the conversation', async () => {
    const child = new Shard();
    const id = createGroupWithDelete(child);
    const machines = [new Shard().machine, child.machine];
    const { counts, notified, time } = setUpCounts(child, { machines });
    counts.onMarker(0, id);
    counts.onDelete(1, id, 2, true);
    await Promise.all([counts.sweep(), time.settle()]);
    assert.equal(notified.filter((payload) => payload.is === 'me').length, 2);
  });
});
