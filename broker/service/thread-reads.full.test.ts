// @gate
// @group broker
/** Compares a store's threads with a reference model, under pipelined commands, flushes, evictions and crashes. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { COMMAND_KIND, NO_ID, SEND_FLAG } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { encodeId, groupConversationRaw } from '../../core/ids.ts';
import { BODY_KIND } from '../../core/commands/row.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { getCodec, type Plain, type Fields } from '../../proto/codec.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import * as syncPb from '../../proto/gen/parley/client/v1/sync_pb.ts';
import * as threadsPb from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import {
  buildMarkCommand,
  buildSendCommand,
  testId,
  type SendOptions,
} from '../conversation/test-kit.ts';
import { ANA, BO, createGroup, removeMember } from '../runtime/testing/test-commands.ts';
import type { TestGateway } from '../runtime/testing/test-gateway.ts';
import { TestNode } from '../runtime/testing/test-node.ts';
import { queryStore } from './testing/query-store.ts';
import { ThreadModel, type ModelSummary } from './testing/thread-model.ts';

const USERS = [1, 2, 3, 4, 5, 6, 7];
const USER_IDS = USERS.map((user) => encodeId('usr', testId(user)));
const GROUP = groupConversationRaw(ANA, testId(1, 6));
const conversationId = encodeId('cnv', GROUP);
const GET = {
  method: 'Threads.Get',
  request: threadsPb.GetThreadRequestSchema,
  response: threadsPb.GetThreadResponseSchema,
} as const;
const LIST = {
  method: 'Link.Threads',
  request: link.ThreadsQuerySchema,
  response: link.ThreadsAnswerSchema,
} as const;
const NOTICES = {
  method: 'Link.Notices',
  request: link.NoticesQuerySchema,
  response: link.NoticesAnswerSchema,
} as const;
const SYNC = {
  method: 'Sync.SyncConversation',
  request: syncPb.SyncConversationRequestSchema,
  response: syncPb.SyncConversationResponseSchema,
} as const;

/** Sends commands without waiting for them, and predicts their outcomes with the model. */
class GroupFixture {
  readonly node: TestNode;
  readonly model = new ThreadModel();
  head = 1;
  gateway: TestGateway;
  #pending: [request: number, reason: string | undefined][] = [];
  #sends = 0;

  constructor(node: TestNode) {
    this.node = node;
    this.gateway = node.connectGateway();
    this.submit(
      createGroup(
        testId(1, 6),
        USERS.slice(1).map((user) => testId(user)),
      ),
    );
  }

  submit(command: Uint8Array, reason?: string): void {
    this.#pending.push([this.gateway.command(command), reason]);
  }

  send(options: Partial<SendOptions>, reason?: string): number {
    const body = getCodec(ContentSchema).encode({
      message: { text: { body: options.text ?? 'x' } },
    });
    const clientMessageId = testId(++this.#sends, 9);
    this.submit(
      buildSendCommand({ to: GROUP, from: ANA, body, clientMessageId, ...options }),
      reason,
    );
    return reason === undefined ? ++this.head : 0;
  }

  async settle(): Promise<void> {
    await this.node.time.advance(20);
    for (const [request, reason] of this.#pending.splice(0))
      if (reason === undefined) this.gateway.expectCommit(request);
      else assert.equal(this.gateway.expectRejection(request).reason, reason);
  }

  get(
    user: number,
    request: Fields<threadsPb.GetThreadRequest>,
  ): Promise<Plain<threadsPb.GetThreadResponse>> {
    return queryStore(this.node, testId(user), GET, { conversationId, ...request });
  }

  list(user: number): Promise<Plain<link.ThreadsAnswer>> {
    const shard = this.node.store.reads.getShard(GROUP);
    return queryStore(this.node, testId(user), LIST, { shard, conversations: GROUP, limit: 500 });
  }
}

function submitRandomCommand(group: GroupFixture, pick: (count: number) => number): void {
  const { model } = group;
  const user = 1 + pick(USERS.length);
  const header = { timeMs: 0, key: GROUP, caller: testId(user) };
  const roots = model.messages.filter(({ root }) => root === 0);
  const any = 1 + pick(group.head + 1);
  const root = pick(8) === 0 ? any : (roots.at(-1 - pick(4))?.sequence ?? any);
  const message = model.find(any);
  const trim = {
    ...header,
    caller: NO_ID,
    kind: COMMAND_KIND.trim,
    from: any,
    through: any,
    dueMs: 0,
  };
  const choice = pick(100);
  if (choice < 50) {
    const threadRoot = choice < 8 ? 0 : root;
    const [isSilent, isBroadcast] = [pick(6) === 0, pick(5) === 0];
    const mention = pick(4) === 0 ? 1 + pick(USERS.length) : undefined;
    const flags = (isSilent ? SEND_FLAG.silent : 0) | (isBroadcast ? SEND_FLAG.threadBroadcast : 0);
    const mentions = mention === undefined ? [] : [testId(mention)];
    const reason = threadRoot === 0 ? undefined : model.checkRoot(root);
    const sequence = group.send({ from: header.caller, threadRoot, flags, mentions }, reason);
    const fields = { isSilent, isBroadcast, mention, isDeleted: false };
    if (sequence > 0) model.add({ sequence, sender: user, root: threadRoot, ...fields });
  } else if (choice < 70) {
    const [following, readThrough] = [[undefined, true, false][pick(3)], pick(2) * any * 2];
    const update = { ...header, kind: COMMAND_KIND.updateThread, root, following, readThrough };
    group.submit(encodeCommand(update), model.checkRoot(root));
    if (model.checkRoot(root) !== undefined) return;
    if (following !== undefined) model.setFollowing(user, root, following, readThrough);
    model.read(user, root, readThrough);
  } else if (message === undefined || message.isDeleted) return;
  else if (choice < 85) {
    message.isDeleted = true;
    if (pick(2) === 0) return void group.send({ bodyKind: BODY_KIND.delete, target: any });
    group.submit(encodeCommand({ ...trim, deletes: true }));
    group.head++;
  } else if (choice < 90)
    group.send({ bodyKind: BODY_KIND.reaction, target: any, emoji: `e${group.head}` });
  else if (choice < 98) {
    group.submit(encodeCommand({ ...header, kind: COMMAND_KIND.hideMessage, sequence: any }));
    model.hide(user, any);
  } else if (any <= model.readThrough) {
    group.submit(encodeCommand({ ...trim, deletes: false }));
    group.head++;
    model.firstKept = any + 1;
  }
}

function toSummary(root: Plain<Message> | undefined): ModelSummary {
  const {
    replyCount = 0,
    lastSequence = 0,
    following = false,
    unreadCount = 0,
  } = root?.thread ?? {};
  const participants = (root?.thread?.participantUserIds ?? []).map(
    (id) => USER_IDS.indexOf(id) + 1,
  );
  return { replyCount, lastSequence, participants, following, unreadCount };
}

async function checkUser(group: GroupFixture, user: number): Promise<void> {
  const { model } = group;
  const followed = new Map<number, number>();
  for (const message of model.messages.filter(({ root }) => root === 0)) {
    const root = message.sequence;
    if (!model.canSee(user, message)) {
      await assert.rejects(group.get(user, { root }), { reason: 'MESSAGE_UNKNOWN' });
      continue;
    }
    const page = await group.get(user, { root, limit: 200 });
    const expected = model.summarize(user, root);
    assert.deepEqual(toSummary(page.root), expected);
    assert.equal(page.root?.deleted, message.isDeleted);
    const visible = model.listReplies(root).filter((reply) => model.canSee(user, reply));
    assert.deepEqual(toSequences(page.replies), toSequences(visible));
    if (expected.following && expected.replyCount > 0) followed.set(root, expected.unreadCount);
  }
  const { threads, unreadThreads } = await group.list(user);
  assert.deepEqual(new Set(threads.map(({ root }) => root)), new Set(followed.keys()));
  assert.equal(unreadThreads, [...followed.values()].filter((count) => count > 0).length);
}

/** A device that only syncs must end up with the current reply count of every root. */
async function checkSync(
  group: GroupFixture,
  after: number,
  counts: Map<number, number>,
): Promise<void> {
  const { model, node } = group;
  const cursor = { epoch: node.store.reads.epoch, sequence: Math.max(after, model.firstKept - 1) };
  const page = await queryStore(node, ANA, SYNC, { conversationId, cursor, limit: 200 });
  assert.equal(page.conversation?.me?.unreadCount, model.countTimelineUnread(1));
  assert.equal(new Set(toSequences(page.changed)).size, page.changed.length);
  for (const { sequence, thread } of [...page.changed, ...page.messages])
    counts.set(sequence, thread?.replyCount ?? 0);
  for (const { sequence } of model.messages.filter((message) => model.canSee(1, message)))
    assert.equal(counts.get(sequence), model.listReplies(sequence).length, `root ${sequence}`);
}

function toSequences(messages: readonly { readonly sequence: number }[]): number[] {
  return messages.map(({ sequence }) => sequence);
}

async function runScenario(seed: number): Promise<void> {
  const random = seededRandom(seed);
  const pick = (count: number): number => Math.floor(random.unit() * count);
  const tight = { residentBytesMax: 1, hotTailBytesMax: 1, blockCacheBytesMax: 1 };
  const node = await TestNode.create({ seed, limits: { shards: 1, ...(pick(2) === 0 && tight) } });
  const group = new GroupFixture(node);
  const counts = new Map<number, number>();
  for (let round = 0; round < 30; round++) {
    const before = group.head;
    for (let i = pick(12); i >= 0; i--) submitRandomCommand(group, pick);
    await group.settle();
    if (pick(6) === 0) {
      for (const user of USERS)
        group.submit(buildMarkCommand(GROUP, testId(user), { read: group.head }));
      group.model.readThrough = group.head;
      await group.settle();
    }
    if (pick(3) === 0) await node.waitForFlush();
    if (pick(4) === 0) {
      await node.restart();
      group.gateway = node.connectGateway();
    }
    await checkUser(group, 1 + pick(USERS.length));
    await checkSync(group, before, counts);
  }
}

describe('threads in a store', () => {
  it('match the reference model', () =>
    fc.assert(fc.property(fc.nat(), runScenario), {
      numRuns: 12,
      endOnFailure: true,
      examples: [[1819838621]],
    }));

  it('are paged in both directions and around a reply', async () => {
    const group = new GroupFixture(await TestNode.create());
    const root = group.send({});
    for (let i = 0; i < 7; i++) group.send({ threadRoot: root });
    await group.settle();
    for (const [position, ...expected] of [
      [{}, [7, 8, 9], true, false],
      [{ before: 5 }, [3, 4], false, true],
      [{ after: 0 }, [3, 4, 5], false, true],
      [{ after: 9 }, [], true, false],
      [{ around: 6 }, [5, 6, 7], true, true],
      [{ around: 9 }, [7, 8, 9], true, false],
      [{ around: root }, [3, 4, 5], false, true],
    ] as const) {
      const page = await group.get(1, { root, limit: 3, ...position });
      assert.deepEqual([toSequences(page.replies), page.hasOlder, page.hasNewer], expected);
    }
  });

  it('shorten a page of large replies at its far end', async () => {
    const group = new GroupFixture(await TestNode.create());
    const root = group.send({});
    for (let i = 0; i < 10; i++) group.send({ threadRoot: root, text: 'x'.repeat(60_000) });
    await group.settle();
    const { replies, hasOlder } = await group.get(1, { root });
    assert.deepEqual([replies.length, replies.at(-1)?.sequence, hasOlder], [8, group.head, true]);
  });

  it('are hidden from a follower who left, and after rejoining without the history', async () => {
    const group = new GroupFixture(await TestNode.create());
    const root = group.send({ from: BO });
    group.send({ threadRoot: root });
    const observe = async (): Promise<number[]> => {
      await group.settle();
      const request = { conversations: [{ conversation: GROUP, after: root }] };
      const { notices } = await queryStore(group.node, NO_ID, NOTICES, request);
      const { threads, unreadThreads } = await group.list(2);
      return [notices[0]?.threads[0]?.followers.length ?? 0, threads.length, unreadThreads];
    };
    assert.deepEqual(await observe(), [2, 1, 1]);
    group.submit(removeMember(GROUP, BO));
    assert.deepEqual(await observe(), [1, 0, 0]);
    const header = { kind: COMMAND_KIND.addMembers, timeMs: 0, key: GROUP, caller: ANA };
    group.submit(encodeCommand({ ...header, users: [BO], role: 0 }));
    group.send({ from: BO, threadRoot: root }, 'MESSAGE_UNKNOWN');
    assert.deepEqual(await observe(), [1, 0, 0]);
    await assert.rejects(group.get(2, { root }), { reason: 'MESSAGE_UNKNOWN' });
  });
});
