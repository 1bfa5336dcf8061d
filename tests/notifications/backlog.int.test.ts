import assert from 'node:assert/strict';
import { followedThreads, openNotifications } from '@parley/sdk';
import { countBadge, markRepliesRead, unreadReplies } from '@parley/sdk/internal';
import { describe, it } from 'mocha';
import { buildMarkCommand } from '../../broker/conversation/test-kit.ts';
import { INDEXED_THREADS_MAX } from '../../broker/conversation/thread-index.ts';
import { scanRanges } from '../../broker/runtime/peers/shard-content.ts';
import { EVICTED_READ_MAX } from '../../broker/runtime/rows/evicted-threads.ts';
import { compareBytes } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../core/commands/command.ts';
import { encodeId } from '../../core/ids.ts';
import type { Method } from '../../clients/sdk/src/protocol/server-calls.ts';
import { ANA, Backlog, BOB, MENTION, MENTION_ALL, PLAIN } from './backlog.ts';

const DAY_MS = 24 * 3_600_000;
const [ROOT, REPLY] = [2, 3];
const LISTED = { roots: [ROOT], unread: 1 };
const NONE = { roots: [], unread: 0 };

/** Bob is mentioned in a thread, and newer threads that he does not follow push it out of the index. */
async function buryMention(newer: number = INDEXED_THREADS_MAX): Promise<Backlog> {
  const backlog = await Backlog.start();
  await backlog.startThreads(1, MENTION);
  await backlog.startThreads(newer);
  return backlog;
}

async function assertState(backlog: Backlog, threads: object, mentions: number[]): Promise<void> {
  for (const when of ['before', 'after']) {
    const found = [await backlog.listThreads(), await backlog.listUnread()];
    assert.deepEqual(found, [threads, mentions], `${when} a flush`);
    await backlog.world.node.waitForFlush();
  }
}

describe('an unread mention in a thread', () => {
  it('stays on both sides of the index limit, and is stored only until it is read', async () => {
    const backlog = await buryMention(INDEXED_THREADS_MAX - 1);
    await assertState(backlog, LISTED, [REPLY]);
    assert.equal((await backlog.listStoredKeys()).length, 0);
    await backlog.startThreads(2);
    await assertState(backlog, LISTED, [REPLY]);
    assert.equal((await backlog.listStoredKeys()).length, 2);
    await backlog.readThread(ROOT);
    await assertState(backlog, NONE, []);
    assert.equal((await backlog.listStoredKeys()).length, 0);
  });

  it('survives a replay of the log, a restart and a new epoch, and moves with its shard', async () => {
    const backlog = await buryMention();
    const { node } = backlog.world;
    for (let restarts = 0; restarts < 2; restarts++) {
      await backlog.world.restart();
      await assertState(backlog, LISTED, [REPLY]);
    }
    await node.stop();
    await node.beginEpoch(node.epoch + 1, false);
    await backlog.world.restart();
    await assertState(backlog, LISTED, [REPLY]);
    const keys = await backlog.listStoredKeys();
    const owners = [];
    for (const shard of [0, 1]) {
      const scan = scanRanges(node.store.options.storage.state, { shard, shards: 2 });
      const ranges = await node.until(Array.fromAsync(scan));
      const isInShard = (key: Uint8Array): boolean =>
        ranges.some(({ gte, lt }) => compareBytes(gte, key) <= 0 && compareBytes(key, lt) < 0);
      owners.push(keys.filter(isInShard).length);
    }
    assert.deepEqual(
      owners.toSorted((a, b) => a - b),
      [0, 2],
    );
  });

  it('is listed once when a reply returns its thread to the index', async () => {
    const backlog = await buryMention();
    await backlog.world.node.waitForFlush();
    await backlog.send(PLAIN, ROOT);
    await assertState(backlog, LISTED, [REPLY]);
    assert.equal((await backlog.listStoredKeys()).length, 0);
  });

  it('follows membership, and the deletion of its root and of itself', async () => {
    const backlog = await buryMention();
    await backlog.run(ANA, { kind: COMMAND_KIND.removeMember, user: BOB });
    await assertState(backlog, NONE, []);
    await backlog.run(ANA, { kind: COMMAND_KIND.addMembers, users: [BOB], role: 0 });
    await assertState(backlog, LISTED, [REPLY]);
    await backlog.append({ delete: { target: { sequence: ROOT } } });
    await assertState(backlog, LISTED, [REPLY]);
    await backlog.append({ delete: { target: { sequence: REPLY } } });
    await assertState(backlog, NONE, []);
    assert.equal((await backlog.listStoredKeys()).length, 0);
  });

  it('ends when it is hidden, and retention erases its keys', async () => {
    const backlog = await buryMention();
    await backlog.run(BOB, { kind: COMMAND_KIND.hideMessage, sequence: REPLY });
    await assertState(backlog, { roots: [ROOT], unread: 0 }, []);
    for (const user of [ANA, BOB])
      backlog.world.submit(buildMarkCommand(backlog.id, user, { read: backlog.head }));
    await backlog.world.settle(600);
    const trim = { kind: COMMAND_KIND.trim, from: 1, through: REPLY, dueMs: 0, deletes: false };
    await backlog.run(NO_ID, trim);
    await assertState(backlog, NONE, []);
    assert.equal((await backlog.listStoredKeys()).length, 0);
  });

  it('is not displaced by more unread threads than a request reads', async () => {
    const backlog = await buryMention(0);
    const first = await backlog.startThreads(
      INDEXED_THREADS_MAX + EVICTED_READ_MAX + 1,
      PLAIN,
      BOB,
    );
    const check = async (includesFirst: boolean): Promise<void> => {
      const { roots, unread } = await backlog.listThreads();
      assert.deepEqual(
        [unread, roots.includes(ROOT), roots.includes(first)],
        [INDEXED_THREADS_MAX + EVICTED_READ_MAX + 1, true, includesFirst],
      );
    };
    await check(false);
    assert.deepEqual(await backlog.listUnread(), [REPLY]);
    await backlog.world.node.waitForFlush();
    await backlog.readThread(first + 2);
    await check(true);
  });

  it('is found under later replies, after an edit adds it, and after a later one is deleted', async () => {
    const backlog = await buryMention(0);
    const [edited, deleted] = [await backlog.send(PLAIN, ROOT), await backlog.send(PLAIN, ROOT)];
    await backlog.readThread(ROOT, REPLY);
    await backlog.sendMany(250, PLAIN, ROOT);
    for (const sequence of [edited, deleted])
      await backlog.append({ edit: { target: { sequence }, message: { text: MENTION } } });
    assert.deepEqual(await backlog.listUnread(), [edited, deleted]);
    await backlog.append({ delete: { target: { sequence: deleted } } });
    assert.deepEqual(await backlog.listUnread(), [edited]);
  });
});

describe('Activity keeps unread mentions and replies', () => {
  /** A mention in a thread, a reply to Bob, a mention by name and a mention of everyone. */
  async function startWithUnread(): Promise<{ backlog: Backlog; check: () => Promise<void> }> {
    const backlog = await buryMention(0);
    const reply = (await backlog.startThreads(1, PLAIN, BOB)) + 1;
    const mentions = [REPLY, await backlog.send(MENTION), await backlog.send(MENTION_ALL)];
    await backlog.world.settle(20);
    const check = async (): Promise<void> => {
      assert.deepEqual(await backlog.listUnread(), mentions);
      assert.ok((await backlog.listUnread('reply')).includes(reply));
    };
    return { backlog, check };
  }

  it('within and beyond the newest 1,000 rows', async () => {
    const { backlog, check } = await startWithUnread();
    for (const rows of [990, 10, 500]) {
      await backlog.sendMany(rows);
      await check();
    }
  });

  it('within and beyond 50 conversations', async () => {
    const { backlog, check } = await startWithUnread();
    for (const conversations of [49, 1]) {
      for (let i = 0; i < conversations; i++) await backlog.createChannel();
      await check();
    }
  });

  it('within and beyond 200 items', async () => {
    const { backlog, check } = await startWithUnread();
    const root = await backlog.startThreads(1, PLAIN, BOB);
    for (const replies of [195, 50]) {
      await backlog.sendMany(replies, PLAIN, root);
      await check();
    }
    assert.equal((await backlog.world.node.until(backlog.collectActivity())).items.length, 200);
  });

  it('within and beyond 14 days, and keeps only the mentions once they have been seen there', async () => {
    const { backlog } = await startWithUnread();
    const seenMs = backlog.world.node.time.nowMs();
    const count = async (days: number, request = {}): Promise<number[]> => {
      const at = { nowMs: seenMs + days * DAY_MS, ...request };
      const [mentions, replies] = [
        await backlog.listUnread('mention', at),
        await backlog.listUnread('reply', at),
      ];
      return [mentions.length, replies.length];
    };
    assert.deepEqual(
      [await count(13), await count(15), await count(15, { seenMs })],
      [
        [3, 1],
        [3, 1],
        [3, 0],
      ],
    );
    backlog.world.submit(buildMarkCommand(backlog.id, BOB, { read: backlog.head }));
    await backlog.readThread(ROOT);
    assert.deepEqual(await count(15), [0, 1]);
  });

  it('behind 200 newer mentions, as those are read', async () => {
    const { backlog, check } = await startWithUnread();
    await backlog.createChannel();
    await backlog.sendMany(260, MENTION);
    const full = await backlog.listUnread();
    assert.deepEqual([full.length, full.filter((each) => each === REPLY).length], [200, 1]);
    backlog.world.submit(buildMarkCommand(backlog.id, BOB, { read: backlog.head }));
    await check();
  });
});

describe('a client with a backlog', () => {
  async function connect(backlog: Backlog) {
    backlog.world.accounts.handlers = {
      'Notifications.GetSettings': () => Promise.resolve({ level: 'mentions' }),
      'Notifications.ListActivity': (request) => backlog.collectActivity(request),
    };
    const { client, host } = await backlog.world.connect(BOB);
    const call = client.call.bind(client);
    const lists: object[] = [];
    client.call = (method: Method, request: object) => {
      if (method === 'Threads.List') lists.push(request);
      return call(method, request);
    };
    return { client, host, lists };
  }

  async function settle({ world }: Backlog, rounds = 10): Promise<void> {
    for (let i = 0; i < rounds; i++) await world.settle(1_000);
  }

  it('shows a buried mention in Threads, Activity and the title', async () => {
    const backlog = await buryMention();
    const { client, host } = await connect(backlog);
    const notifications = openNotifications(client, { host });
    followedThreads(client).subscribe(() => undefined);
    await settle(backlog);
    const { threads, unreadThreads } = followedThreads(client).get();
    const unread = notifications.activity.get().items.filter(({ isUnread }) => isUnread);
    assert.deepEqual(
      [threads?.length, unreadThreads, unread.length, notifications.addressedCount.get()],
      [1, 1, 1, 1],
    );
  });

  for (const count of [150, 151])
    it(`counts all of ${count} unread threads in the app, and loads them once`, async () => {
      const backlog = await buryMention(0);
      const first = await backlog.startThreads(count - 1, PLAIN, BOB);
      const { client, lists } = await connect(backlog);
      unreadReplies(client).subscribe(() => undefined);
      await settle(backlog);
      const countReplies = (): number => countBadge(client) - client.unread.get().messages;
      assert.deepEqual([countReplies(), unreadReplies(client).get()[0]?.mentions], [count, 1]);
      lists.length = 0;
      await backlog.readThread(first);
      await settle(backlog, 2);
      assert.deepEqual([countReplies(), lists.length], [count - 1, 1]);
      if (count === 150) return;
      lists.length = 0;
      markRepliesRead(client, encodeId('cnv', backlog.id));
      await settle(backlog, 40);
      const { unread } = await backlog.listThreads();
      assert.deepEqual([countReplies(), unread, lists.length], [0, 0, 1]);
    });
});
