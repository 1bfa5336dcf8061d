// @group conformance
/** Counts the bytes and calls with which the SDK opens a channel, catches up and signs in. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import {
  type Client,
  type Conversation,
  createClient,
  memoryStore,
  openThread,
  type Place,
  type Timeline,
} from '@parley/sdk';
import { endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import { afterEach, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { type Account, createUser, createUsers } from '../conformance/accounts.ts';
import { useSharedServer } from '../conformance/shared-server.ts';

const MESSAGES = 120;
/** More than a resume pushes. Without the filter, a page of replies already breaks the limits below. */
const REPLIES = 300;
const MEMBERS = 60;
const GROUPS = 40;

type Options = Pick<Parameters<typeof createClient>[0], 'store' | 'e2ee'>;

interface Device {
  readonly client: Client;
  readonly traffic: { bytes: number; pending: number; calls: string[]; listed: number };
}

const running: Client[] = [];

async function connect(url: string, account: Account, options?: Partial<Options>): Promise<Device> {
  const traffic: Device['traffic'] = { bytes: 0, pending: 0, calls: [], listed: 0 };
  const socket = await nodeWebSocket();
  const ids = new Set<number | undefined>();
  const open: typeof socket.open = (address, events) => {
    const connection = socket.open(address, {
      ...events,
      frames(frames) {
        for (const frame of frames) {
          traffic.bytes += JSON.stringify(frame).length;
          traffic.listed += (frame.result as { conversations?: [] })?.conversations?.length ?? 0;
          if (ids.delete(frame.id)) traffic.pending--;
        }
        events.frames(frames);
      },
    });
    return {
      close: (code, reason) => connection.close(code, reason),
      send(frames) {
        for (const { id, call } of frames) {
          if (call === undefined) continue;
          traffic.calls.push(call.method);
          traffic.pending = ids.add(id).size;
        }
        connection.send(frames);
      },
    };
  };
  const client = createClient({
    url,
    credential: () => Promise.resolve({ token: account.accessToken, userId: account.userId }),
    store: memoryStore(),
    transports: [{ name: socket.name, open }],
    ...options,
  });
  running.push(client);
  await client.start();
  await waitFor(() => client.connection.get().phase === 'live', 'the connection');
  return { client, traffic };
}

async function createChannel(owner: Client, members: readonly Account[]): Promise<Conversation> {
  const { conversationId } = (await owner.call('Conversations.Create', {
    requestId: randomUUID(),
    name: randomUUID(),
    channel: true,
    members: members.map(({ userId }) => userId),
  })) as { conversationId: string };
  await waitFor(() => owner.conversation(conversationId).info.get().head > 0, 'the channel');
  return owner.conversation(conversationId);
}

/** Returns the sequence number of the last message. */
async function post(chat: Conversation, label: string, count: number): Promise<number> {
  let last = 0;
  for (let at = 0; at < count; at += 50) {
    const sends = Array.from({ length: Math.min(50, count - at) }, (_, i) =>
      chat.send({ text: { body: `${label} ${at + i}` } }),
    );
    for (const send of sends) last = (await send.accepted).sequence;
  }
  return last;
}

function getTexts(timeline: Timeline): string[] {
  return timeline
    .get()
    .rows.flatMap((row) => (row.is === 'message' && row.content?.text?.body) || []);
}

async function waitUntilShown(
  { traffic }: Device,
  timeline: Timeline,
  text: string,
): Promise<void> {
  const isIdle = (): boolean => traffic.pending === 0 && timeline.get().loading === undefined;
  await waitFor(() => getTexts(timeline).includes(text) && isIdle(), text);
}

function countCalls({ traffic }: Device, method: string): number {
  return traffic.calls.filter((each) => each === method).length;
}

interface Channel {
  readonly id: string;
  readonly reader: Account;
  /** The cache of a device that has been offline since the 60th message. */
  readonly store: NonNullable<Options['store']>;
  readonly root: number;
}

/** Has a thread after the 60th message and another after the last. The reader has read the first 60. */
async function fillChannel(url: string, replies: number): Promise<Channel> {
  const [writer, reader] = [await createUser(url), await createUser(url)];
  const chat = await createChannel((await connect(url, writer)).client, [reader]);
  const middle = await post(chat, 'old', MESSAGES / 2);
  const store = memoryStore();
  const device = await connect(url, reader, { store });
  const conversation = device.client.conversation(chat.id);
  await waitUntilShown(device, conversation.timeline(), 'old 59');
  conversation.markRead(middle);
  await waitFor(async () => {
    const answer = await device.client.call('Conversations.Get', { conversationId: chat.id });
    return (answer as { me: { readThrough?: number } }).me.readThrough === middle;
  }, 'the read marker');
  await device.client.stop();
  await post(openThread(chat, middle), 'reply', replies);
  const root = await post(chat, 'new', MESSAGES / 2);
  await post(openThread(chat, root), 'reply', replies);
  return { id: chat.id, reader, store, root };
}

const stopAll = (): Promise<unknown> => Promise.all(running.splice(0).map((one) => one.stop()));

describe('a channel with long threads', () => {
  const server = useSharedServer();
  let plain: Channel;
  let threaded: Channel;

  before(async () => {
    plain = await fillChannel(server().url, 0);
    threaded = await fillChannel(server().url, REPLIES);
    await stopAll();
  });
  afterEach(stopAll);

  const cases: Record<string, { at(of: Channel): Place; shows: string; older?: string }> = {
    'opening it': { at: () => 'latest', shows: 'new 59' },
    'scrolling back': { at: () => 'latest', shows: 'new 59', older: 'old 30' },
    'opening the first unread message': { at: () => 'first-unread', shows: 'new 0' },
    'jumping to a message': { at: ({ root }) => ({ sequence: root }), shows: 'new 59' },
    'jumping to a date': { at: () => ({ at: new Date() }), shows: 'new 59' },
    'catching up': { at: () => 'latest', shows: 'new 59' },
  };
  for (const [name, { at, shows, older }] of Object.entries(cases))
    it(`costs about as much as one without replies when ${name}`, async () => {
      const measure = async (channel: Channel): Promise<{ bytes: number; pages: number }> => {
        const isResumed = name === 'catching up';
        const { reader, store } = channel;
        const device = await connect(server().url, reader, isResumed ? { store } : {});
        if (!isResumed) device.traffic.bytes = 0;
        const chat = device.client.conversation(channel.id);
        const timeline = chat.timeline(at(channel), { hideThreadReplies: true });
        await waitUntilShown(device, timeline, shows);
        if (older !== undefined) {
          await timeline.more('older');
          await waitUntilShown(device, timeline, older);
        }
        assert.equal(chat.info.get().unread, MESSAGES / 2);
        assert.ok(getTexts(timeline).every((text) => !text.startsWith('reply')));
        return { bytes: device.traffic.bytes, pages: countCalls(device, 'Messages.List') };
      };
      const [without, withReplies] = [await measure(plain), await measure(threaded)];
      const figures = JSON.stringify({ without, withReplies });
      // Without the replies, a resume pushes the missed rows, which are smaller than the messages of a sync.
      const ratioMax = name === 'catching up' ? 1.4 : 1.2;
      assert.ok(withReplies.bytes <= ratioMax * without.bytes, figures);
      assert.ok(withReplies.pages <= without.pages + 1, figures);
    });

  it('still shows the replies in their thread, and in a timeline that does not hide them', async () => {
    const device = await connect(server().url, threaded.reader);
    const chat = device.client.conversation(threaded.id);
    await waitUntilShown(device, chat.timeline('latest', { hideThreadReplies: true }), 'new 59');
    const expected = Array.from({ length: 40 }, (_, i) => `reply ${REPLIES - 40 + i}`);
    for (const source of [chat, openThread(chat, threaded.root)]) {
      const timeline = source.timeline();
      await waitUntilShown(device, timeline, `reply ${REPLIES - 1}`);
      assert.deepEqual(getTexts(timeline).slice(-40), expected);
    }
  });
});

describe('a large account', () => {
  const server = useSharedServer();
  afterEach(stopAll);

  it('catches up on a channel without downloading its members', async () => {
    const { url } = server();
    const owner = await connect(url, await createUser(url));
    const others = await createUsers(url, MEMBERS);
    const measure = async (members: readonly Account[]): Promise<number> => {
      const [reader, store] = [await createUser(url), memoryStore()];
      const chat = await createChannel(owner.client, [reader, ...members]);
      await post(chat, 'seen', 1);
      const earlier = await connect(url, reader, { store });
      await waitUntilShown(earlier, earlier.client.conversation(chat.id).timeline(), 'seen 0');
      await earlier.client.stop();
      await post(chat, 'missed', 260);
      const device = await connect(url, reader, { store });
      const conversation = device.client.conversation(chat.id);
      await waitFor(() => countCalls(device, 'Sync.SyncConversation') > 0, 'the sync');
      await waitFor(() => device.traffic.pending === 0, 'the response');
      const { bytes } = device.traffic;
      await conversation.members.load();
      assert.equal(conversation.members.get().items.length, members.length + 2);
      assert.equal(conversation.info.get().memberCount, members.length + 2);
      const sync = async (fields: object): Promise<{ members?: []; cursor?: object }> =>
        (await device.client.call('Sync.SyncConversation', {
          conversationId: chat.id,
          ...fields,
        })) as object;
      const { cursor, members: released } = await sync({});
      assert.equal(released?.length, members.length + 2);
      const idleBytes = JSON.stringify(await sync({ cursor, omitMembers: true })).length;
      assert.ok(idleBytes <= 5_000, `${idleBytes} bytes`);
      return bytes;
    };
    const [small, large] = [await measure([]), await measure(others)];
    assert.ok(large <= small + 1_000, JSON.stringify({ small, large }));
  });

  it('lists its conversations once at the first sign-in with encryption', async () => {
    const { url } = server();
    const [owner, user] = [await connect(url, await createUser(url)), await createUser(url)];
    await Promise.all(Array.from({ length: GROUPS }, () => createChannel(owner.client, [user])));
    const device = await connect(url, user, { e2ee: endToEnd({ replaceUnusedKeys: true }) });
    // The client's own list has two pages. The third call checks for encrypted conversations.
    await waitFor(
      () => countCalls(device, 'Sync.ListConversations') >= 3 && device.traffic.pending === 0,
      'the check',
    );
    assert.equal(device.traffic.listed, GROUPS);
  });
});
