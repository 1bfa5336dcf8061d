import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { buildSendCommand, OPEN_GROUP, testId } from '../broker/conversation/test-kit.ts';
import { GroupIndex, INDEXED_GROUPS_MAX } from '../broker/runtime/shard/group-index.ts';
import { buildMessage } from '../broker/runtime/testing/test-commands.ts';
import { TEST_LIMITS, TestNode } from '../broker/runtime/testing/test-node.ts';
import { queryStore } from '../broker/service/testing/query-store.ts';
import { encodeCommand } from '../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../core/commands/command.ts';
import { ParleyError } from '../core/errors.ts';
import { directConversationRaw, encodeId, groupConversationRaw } from '../core/ids.ts';
import { BrokerClient } from '../platform/broker-client/broker-client.ts';
import { getCodec } from '../proto/codec.ts';
import { ContentSchema } from '../proto/gen/parley/v1/content_pb.ts';
import { QUERY_SCHEMAS } from '../proto/queries.ts';
import { GroupService } from './groups.ts';

const { shards } = TEST_LIMITS;
/** Returns a valid user ID, which is a version 7 UUID. */
const toUser = (n: number): Uint8Array =>
  testId(100 + n)
    .with(6, 0x70)
    .with(8, 0x80);
const [ANA, BO] = [toUser(-1), toUser(-2)];
const toGroupId = (n: number): Uint8Array => groupConversationRaw(ANA, testId(n, 5));

/** A store and the operator's service, which counts its queries and profile reads. */
class Workspace {
  readonly node: TestNode;
  queries: string[] = [];
  profiles = 0;
  hasIndex = true;
  readonly service: GroupService;
  readonly broker: BrokerClient = new BrokerClient({} as never);

  constructor(node: TestNode) {
    this.node = node;
    this.broker.queryAs = (async ({
      method,
      request,
      caller,
    }: Parameters<BrokerClient['queryAs']>[0]) => {
      if (method === 'Link.Groups' && !this.hasIndex)
        throw new ParleyError('PROTOCOL_UNSUPPORTED', 'an older broker');
      this.queries.push(method);
      const { input, output } = QUERY_SCHEMAS[method];
      const form = { method, request: input, response: output };
      return queryStore(node, caller.user, form as never, request as never);
    }) as never;
    const findNames = async (ids: readonly string[]) =>
      ids.map((userId) => ({ userId, username: userId.slice(4), displayName: '' }));
    const getUsers = (_: unknown, ids: readonly string[]) => {
      this.profiles += ids.length;
      return findNames(ids);
    };
    const clock = { monotonicMs: () => 0 };
    const identity = { findNames, getUsers };
    this.service = new GroupService({ broker: this.broker, shards, clock, identity } as never);
  }

  async run(commands: readonly Uint8Array[]): Promise<void> {
    const gateway = this.node.connectGateway();
    const requests = commands.map((command) => gateway.command(command));
    await this.node.time.settle();
    for (const request of requests) gateway.expectCommit(request);
  }

  /** Returns the sorted names of all pages. */
  async find(search: string, limit = 0): Promise<string[]> {
    const names = new Map<unknown, string>();
    this.queries = [];
    for (let after = '', isDone = false; !isDone; isDone = after === '') {
      const page = await this.service.listGroups({ search, after, limit });
      for (const group of page.groups as { conversationId: string; name: string }[])
        names.set(group.conversationId, group.name);
      after = page.next ?? '';
    }
    return [...names.values()].sort();
  }
}

function create(n: number, name: string, members: readonly Uint8Array[] = [BO]): Uint8Array {
  const header = { timeMs: 0, key: toGroupId(n), caller: ANA, requestId: testId(n, 5) };
  return encodeCommand({
    kind: COMMAND_KIND.createGroup,
    ...header,
    name,
    members,
    settings: OPEN_GROUP,
  });
}

function rename(n: number, name: string): Uint8Array {
  const header = { timeMs: 0, key: toGroupId(n), caller: ANA, ifVersion: 0 };
  return encodeCommand({ kind: COMMAND_KIND.updateConversation, ...header, name });
}

/** The private groups `team 0` and up, and twice as many DMs. The store has restarted since it stored them. */
async function createWorkspace(groups: number): Promise<Workspace> {
  const workspace = new Workspace(await TestNode.create());
  for (let n = 0; n < groups; n++)
    await workspace.run([
      create(n, `team ${n}`),
      ...[toUser(2 * n), toUser(2 * n + 1)].map((peer) =>
        buildMessage(1, { to: directConversationRaw(ANA, peer), from: ANA, peer }),
      ),
    ]);
  await workspace.node.waitForFlush();
  await workspace.node.restart();
  return workspace;
}

describe("the operator's list of groups", () => {
  it('finds a stored private group without loading any other conversation', async () => {
    const workspace = await createWorkspace(60);
    const { state } = workspace.node.store.options.storage;
    const range = state.range.bind(state);
    let reads = 0;
    state.range = (keys) => (reads++, range(keys));
    assert.deepEqual(await workspace.find('AM 42'), ['team 42']);
    assert.equal(workspace.queries.length, shards + 1);
    assert.ok(reads <= 4, `${reads} range reads`);
    reads = 0;
    assert.deepEqual(await workspace.find('nothing'), []);
    assert.equal(reads, 0);
  });

  it('loads only the groups of the requested page', async () => {
    const workspace = await createWorkspace(20);
    const { groups } = await workspace.service.listGroups({ search: '', after: '', limit: 5 });
    assert.equal(groups?.length, 5);
    assert.equal(workspace.queries.filter((method) => method !== 'Link.Groups').length, 5);
  });

  it('matches a scan, with changes from before and after its first search', async () => {
    const workspace = await createWorkspace(12);
    await workspace.run([create(20, 'Équipe early'), rename(1, 'equipe renamed early')]);
    assert.equal((await workspace.find('équipe')).length, 2);
    await workspace.run([create(21, 'EQUIPE late', []), rename(2, 'equipe renamed late')]);
    assert.equal((await workspace.find('équipe')).length, 4);
    for (const search of ['', 'equipe', 'team 1', 'team 2', ' late ']) {
      workspace.hasIndex = true;
      const found = await workspace.find(search, 2);
      workspace.hasIndex = false;
      assert.deepEqual(found, await workspace.find(search), search);
    }
  });

  it('keeps private names from users and from the channel directory', async () => {
    const workspace = await createWorkspace(3);
    const { broker } = workspace;
    assert.equal((await workspace.find('team')).length, 3);
    assert.deepEqual(await broker.findChannels(shards, { query: 'team', limit: 10 }), []);
    await assert.rejects(broker.query('Link.Groups', NO_ID, { limit: 10 }, ANA), {
      reason: 'PROTOCOL_UNSUPPORTED',
    });
  });

  it('gives up the index of a shard with too many groups', () => {
    const index = new GroupIndex();
    index.state = 'loading';
    for (let n = 0; n <= INDEXED_GROUPS_MAX; n++) index.addStored(testId(n), 'team');
    assert.equal(index.state, 'full');
  });
});

describe("the operator's view of one group", () => {
  const members = Array.from({ length: 60 }, (_, n) => toUser(n));
  const request = {
    ...{ conversationId: encodeId('cnv', toGroupId(0)), allowDirect: false },
    ...{ countMessages: false, countLimit: 0, memberLimit: 5, memberSearch: '' },
  };
  const open = async (): Promise<Workspace> => {
    const workspace = new Workspace(await TestNode.create());
    await workspace.run([create(0, 'general', members)]);
    return workspace;
  };
  const listIds = (page: { members?: unknown }): string[] =>
    (page.members as { userId: string }[]).map(({ userId }) => userId);

  it('reads only the profiles of the requested page, and all of them by default', async () => {
    const workspace = await open();
    const page = await workspace.service.getGroup(request);
    assert.deepEqual([listIds(page).length, page.hasMoreMembers, workspace.profiles], [5, true, 5]);
    assert.ok(JSON.stringify(page).length < 1_500);
    assert.equal(listIds(page)[0], encodeId('usr', ANA));
    const all = await workspace.service.getGroup({ ...request, memberLimit: 0 });
    assert.deepEqual([listIds(all).length, all.hasMoreMembers], [61, false]);
  });

  it('finds a member by name or ID', async () => {
    const { service } = await open();
    const userId = encodeId('usr', toUser(57));
    for (const memberSearch of [userId, ` @${userId.slice(4).toUpperCase()}`])
      assert.deepEqual(listIds(await service.getGroup({ ...request, memberSearch })), [userId]);
  });

  it('stops counting messages at the requested limit', async () => {
    const workspace = await open();
    const content = getCodec(ContentSchema);
    const body = content.encode(content.fromJson({ message: { text: { body: 'hello' } } })).slice();
    for (let at = 0; at < 450; at += 50)
      await workspace.run(
        Array.from({ length: 50 }, (_, i) =>
          buildSendCommand({
            to: toGroupId(0),
            from: ANA,
            body,
            clientMessageId: testId(at + i, 9),
          }),
        ),
      );
    const count = (countLimit: number) =>
      workspace.service.getGroup({ ...request, countMessages: true, countLimit });
    assert.equal((await count(150)).messageCountPartial, true);
    assert.equal(workspace.queries.filter((method) => method === 'Messages.ListRows').length, 1);
    assert.equal((await count(0)).messageCount, 450);
  });

  it('pages through the members in the order of their IDs', async () => {
    const { broker } = await open();
    const { conversationId } = request;
    const found: string[] = [];
    for (let pageToken = '', isDone = false; !isDone; isDone = pageToken === '') {
      const query = { conversationId, pageSize: 7, pageToken };
      const page = await broker.query('Conversations.ListMembers', toGroupId(0), query, ANA);
      found.push(...listIds(page));
      pageToken = page.nextPageToken;
    }
    assert.deepEqual(found, [ANA, ...members].map((user) => encodeId('usr', user)).sort());
  });
});
