// @group conformance
// @gate
// @no-rerun
/** Tests group membership, what each member can see, and per-message receipt counts. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { before, describe, it } from 'mocha';
import { addDevice, createUsers, type Account } from './accounts.ts';
import {
  TRANSPORTS,
  closeAfterEach,
  getTransportName,
  goOnline,
  createApiClient,
  textContent,
  type ApiClient,
} from './transports.ts';
import { useSharedServer } from './shared-server.ts';

const FULL = 500;
const JOINED_AT = 500;
const GROUP = 50;
const ONLINE = 30;

for (const transport of TRANSPORTS) {
  describe(`conformance of membership on ${getTransportName(transport)}`, () => {
    const server = useSharedServer();
    closeAfterEach();

    it('hides rows 1-499 everywhere from a member who joined at 500 with from_join (case 41, R004)', async () => {
      const { url } = server();
      const [anna, ben] = await createUsers(url, 2);
      assert.ok(anna !== undefined && ben !== undefined);
      const owner = await goOnline(url, anna);
      const { conversationId, epoch } = await owner.createGroup([]);
      for (let sent = 0; sent < JOINED_AT - 2; sent += 30) {
        const count = Math.min(30, JOINED_AT - 2 - sent);
        await Promise.all(
          Array.from({ length: count }, () => owner.socket.sendText(conversationId, 'before')),
        );
      }
      const { sequence } = await owner.callOk('Conversations.AddMembers', {
        conversationId,
        userIds: [ben.userId],
      });
      assert.equal(sequence, JOINED_AT);
      const after = await owner.sendText(conversationId, 'after');
      const joined = await createApiClient(url, ben, transport);
      const mine = await joined.callOk('Conversations.Get', { conversationId });
      assert.equal(mine.me?.historyFrom, JOINED_AT);
      assert.deepEqual([mine.me.unreadCount, mine.me.readThrough], [1, JOINED_AT]);
      const places = [JOINED_AT, after.sequence];
      const ranges: object[] = [{}, { before: JOINED_AT + 5 }, { after: 3 }, { around: 250 }];
      ranges.push({ atTimeMs: 1 }, { before: 400 }, { limit: 200 });
      for (const range of ranges) {
        const page = await joined.callOk('Messages.List', { conversationId, ...range });
        const seen = page.messages.map((message) => message.sequence);
        assert.ok(
          seen.every((n) => places.includes(n)),
          `${JSON.stringify(range)}: ${seen.join()}`,
        );
        assert.equal(page.first, JOINED_AT);
      }
      for (const n of [1, 250, 499]) {
        const one = { conversationId, sequence: n };
        assert.equal(await joined.expectRejection('Messages.List', one), 'MESSAGE_UNKNOWN');
        assert.equal(await joined.expectRejection('Messages.ListReceipts', one), 'MESSAGE_UNKNOWN');
        const target = { sequence: n };
        const edit = {
          to: conversationId,
          clientMessageId: randomUUID(),
          body: { delete: { target } },
        };
        assert.ok(
          ['MESSAGE_UNKNOWN', 'ROLE_REQUIRED'].includes(
            await joined.expectRejection('Messages.Send', edit),
          ),
        );
      }
      const cursor = { epoch, sequence: 10 };
      assert.equal(
        await joined.expectRejection('Messages.ListRows', { conversationId, cursor }),
        'CURSOR_TRUNCATED',
      );
      const { rows } = await joined.callOk('Messages.ListRows', { conversationId });
      assert.deepEqual(
        rows.map((row) => row.sequence),
        places,
      );
      const sync = await joined.callOk('Sync.SyncConversation', { conversationId });
      assert.deepEqual(
        [...sync.messages, ...sync.changed].map((one) => one.sequence),
        places,
      );
      const listed = await joined.callOk('Sync.ListConversations', { messages: 50 });
      assert.deepEqual(
        listed.recent[0]?.messages.map((one) => one.sequence),
        places,
      );
    });

    it('delivers nothing after the removal row to a member removed under traffic, and rejects their sends with NOT_A_MEMBER (case 49, R008)', async () => {
      const { url } = server();
      const [anna, ben, cleo] = await createUsers(url, 3);
      assert.ok(anna !== undefined && ben !== undefined && cleo !== undefined);
      const owner = await createApiClient(url, anna, transport);
      const writer = await goOnline(url, cleo);
      const gone = await goOnline(url, ben, transport);
      const { conversationId } = await owner.createGroup([ben, cleo]);
      let isOver = false;
      const traffic = (async (): Promise<void> => {
        while (!isOver) await writer.socket.sendText(conversationId, 'talk');
      })();
      await gone.socket.waitForRow(conversationId, 5);
      const { sequence } = await owner.callOk('Conversations.RemoveMember', {
        conversationId,
        userId: ben.userId,
      });
      await writer.socket.waitForRow(conversationId, sequence + 5);
      isOver = true;
      await traffic;
      await gone.socket.waitFor(
        ({ conversations }) => conversations?.removed.includes(conversationId) ?? false,
      );
      const last = gone.socket.rows(conversationId).at(-1)?.sequence ?? 0;
      assert.equal(
        last,
        sequence - 1,
        'the row before the removal is the last, `removed` says the rest',
      );
      const { userId } = ben;
      const rest = await createApiClient(url, ben, 'rest');
      for (const one of [gone, rest]) {
        const mine = { conversationId };
        const send = {
          to: conversationId,
          clientMessageId: randomUUID(),
          body: textContent('still?'),
        };
        assert.equal(await one.expectRejection('Messages.Send', send), 'NOT_A_MEMBER');
        assert.equal(await one.expectRejection('Messages.List', mine), 'NOT_A_MEMBER');
        assert.equal(await one.expectRejection('Messages.ListRows', mine), 'NOT_A_MEMBER');
        assert.equal(await one.expectRejection('Sync.SyncConversation', mine), 'NOT_A_MEMBER');
        assert.equal(await one.expectRejection('Conversations.Get', mine), 'NOT_A_MEMBER');
        assert.equal(await one.expectRejection('Conversations.ListMembers', mine), 'NOT_A_MEMBER');
        const { conversations } = await one.callOk('Sync.ListConversations', {});
        assert.deepEqual(conversations, []);
      }
      const { members } = await owner.callOk('Conversations.ListMembers', { conversationId });
      assert.ok(!members.some((member) => member.userId === userId));
      await owner.callOk('Conversations.AddMembers', { conversationId, userIds: [userId] });
      const back = await rest.callOk('Conversations.Get', { conversationId });
      assert.ok((back.me?.historyFrom ?? 0) > sequence, 'coming back opens nothing older');
    });
  });
}

describe('conformance of large groups', () => {
  const server = useSharedServer();
  closeAfterEach();
  let crowd: readonly Account[] = [];
  before(async () => {
    crowd = await createUsers(server().url, FULL + 2);
  });

  it('admits the 500th member, rejects the 501st with GROUP_FULL, and gives the last place to one of two concurrent joins (case 48, R009)', async () => {
    const { url } = server();
    const [first, ...others] = crowd;
    assert.ok(first !== undefined);
    for (const transport of TRANSPORTS) {
      const owner = await createApiClient(url, first, transport);
      const group = await owner.createGroup(others.slice(0, FULL - 2));
      const { conversationId } = group;
      assert.deepEqual([group.memberCount, group.membersMax], [FULL - 1, FULL]);
      const [x, y, z] = others.slice(FULL - 2).map(({ userId }) => userId);
      assert.ok(x !== undefined && y !== undefined && z !== undefined);
      const add = async (userId: string): Promise<string> => {
        const reply = await owner.call('Conversations.AddMembers', {
          conversationId,
          userIds: [userId],
        });
        return 'done' in reply ? 'joined' : reply.refusal.reason;
      };
      const raced = await Promise.all([add(x), add(y)]);
      assert.deepEqual(raced.toSorted(compare), ['GROUP_FULL', 'joined']);
      assert.equal(await add(z), 'GROUP_FULL');
      const after = await owner.callOk('Conversations.Get', { conversationId });
      assert.equal(after.memberCount, FULL);
      assert.equal(
        await owner.expectRejection('Conversations.Create', {
          requestId: randomUUID(),
          name: 'too many',
          members: others.slice(0, FULL).map(({ userId }) => userId),
        }),
        'GROUP_FULL',
      );
      const listed = new Set<string>();
      for (let pageToken = ''; ;) {
        const page = await owner.callOk('Conversations.ListMembers', {
          conversationId,
          pageSize: 200,
          pageToken,
        });
        for (const member of page.members) listed.add(member.userId);
        ({ nextPageToken: pageToken } = page);
        if (pageToken === '') break;
      }
      assert.equal(listed.size, FULL);
    }
  });

  it('pushes a message to the 30 online members of 50, stores it once and keeps exact counts (case 46, R020, R184)', async () => {
    const { url } = server();
    const members = crowd.slice(0, GROUP);
    const devices = await Promise.all(
      members.slice(0, ONLINE).map((one, i) => goOnline(url, one, TRANSPORTS[i % 2])),
    );
    const [author, ...readers] = devices;
    assert.ok(author !== undefined);
    const { conversationId, epoch } = await author.createGroup(members.slice(1));
    const { sequence, queued } = await author.sendText(conversationId, 'to all of you');
    assert.equal(queued, GROUP - ONLINE);
    await Promise.all(readers.map(({ socket }) => socket.waitForRow(conversationId, sequence)));
    const mark = { conversationId, epoch, sequence };
    for (const { socket } of readers) socket.sendFrame({ receipt: { delivered: [mark] } });
    for (const { socket } of readers.slice(0, 10)) socket.sendFrame({ receipt: { read: [mark] } });
    const counts = { of: GROUP - 1, queued: GROUP - ONLINE, delivered: ONLINE - 1, read: 10 };
    const pushed = await author.socket.waitFor(
      ({ receipts }) =>
        receipts?.conversationId === conversationId &&
        receipts.counts.some(
          (one) => one.sequence === sequence && one.read === 10 && one.delivered === ONLINE - 1,
        ),
    );
    assert.deepEqual(pushed.receipts?.counts, [{ sequence, ...counts }]);
    const elsewhere = await Promise.all(
      TRANSPORTS.slice(1).map(async (transport) =>
        createApiClient(url, await addDevice(url, author.account, transport), transport),
      ),
    );
    for (const requester of [author, ...elsewhere]) {
      const response = await requester.callOk('Messages.ListReceipts', {
        conversationId,
        sequence,
      });
      assert.deepEqual(response.counts, { sequence, ...counts });
      const have = response.receipts.filter((one) => one.deliveredThrough >= sequence);
      const read = response.receipts.filter((one) => one.readThrough >= sequence);
      assert.deepEqual([have.length, read.length], [ONLINE - 1, 10]);
    }
    const offline = await Promise.all(members.slice(ONLINE).map((one) => goOnline(url, one)));
    for (const { socket } of offline) {
      const { result } = await socket.call('Sync.ListConversations', { messages: 5 });
      assert.ok(result !== undefined);
      socket.sendFrame({ receipt: { delivered: [mark] } });
    }
    await author.socket.waitFor(
      ({ receipts }) =>
        receipts?.counts.some((one) => one.sequence === sequence && one.delivered === GROUP - 1) ??
        false,
    );
    await Promise.all(
      devices.slice(1, 4).map((one) => assertVisible(one, conversationId, sequence)),
    );
    const after = await author.callOk('Messages.ListReceipts', { conversationId, sequence });
    assert.deepEqual(after.counts, { sequence, of: 49, queued: 0, delivered: 49, read: 10 });
  });

  it('in a group of 100 or more, sends bodies to members viewing it and only the head to the others (R007)', async () => {
    const { url } = server();
    const members = crowd.slice(0, 120);
    const [a, b, c] = await Promise.all(members.slice(0, 3).map((one) => goOnline(url, one)));
    assert.ok(a !== undefined && b !== undefined && c !== undefined);
    const { conversationId } = await a.createGroup(members.slice(1));
    b.socket.sendFrame({ focus: { conversations: [conversationId] } });
    await b.socket.request({ ping: {} });
    const { sequence } = await a.sendText(conversationId, 'hear ye');
    await b.socket.waitForRow(conversationId, sequence);
    const head = await c.socket.waitFor(
      ({ heads }) =>
        heads?.items.some(
          (one) => one.conversationId === conversationId && one.head === sequence,
        ) ?? false,
    );
    const [item] = head.heads?.items ?? [];
    assert.equal(item?.lastMessage?.content?.message?.text?.body, 'hear ye');
    assert.deepEqual(
      c.socket.rows(conversationId).filter((row) => row.sequence === sequence),
      [],
    );
  });
});

async function assertVisible(
  one: ApiClient,
  conversationId: string,
  sequence: number,
): Promise<void> {
  const { messages } = await one.callOk('Messages.List', { conversationId });
  assert.ok(messages.some((message) => message.sequence === sequence));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : 1;
}
