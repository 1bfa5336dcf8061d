/**
 * `team`: an ordinary day with every feature on. Each group has eight users online and two offline with Web Push.
 * Users type before they send, report delivery, read what they receive, and watch the presence of their group. They
 * also mention each other, react, and reply in threads. The load does not depend on whom the server notifies.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { getCodec, type Sparse } from '../../proto/codec.ts';
import { UpdateThreadRequestSchema } from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { ContentSchema, type Content } from '../../proto/gen/parley/v1/content_pb.ts';
import {
  call,
  createGroup,
  createUsers,
  type Account,
} from '../../tests/harness/users/accounts.ts';
import { fetchSearchLag, getServerRss, round, takeSample } from '../load/fleet.ts';
import { encodeFocus, encodeTyping, ProtoReader } from '../load/frames.ts';
import { Histogram } from '../load/histogram.ts';
import { LoadClient } from '../load/load-client.ts';
import { now } from '../load/load.ts';
import type { BenchOptions, Report } from '../options.ts';
import { startPushService } from '../../tests/harness/peers/push-service.ts';
import { generateText } from '../load/words.ts';
import { toDirectTarget } from '../load/send-load.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const GROUPS = 25;
const ONLINE = 8;
const OFFLINE = 2;
/** With this share, a send causes 3.4 deliveries and 0.8 notifications on average. The other sends are DMs. */
const GROUP_SHARE = 0.4;
/** The shares of messages that are thread replies, and of group messages that mention a member by name or everyone. */
const REPLY_SHARE = 0.2;
const MENTION_SHARE = 0.2;
const MENTION_ALL_SHARE = 0.02;
/** Reactions are sent in addition to `rate`. */
const REACTIONS_PER_MESSAGE = 0.2;
/** Replies and reactions choose among this many recent messages. */
const TARGETS_MAX = 3;
const EMOJI = ['👍', '🎉', '👀'];
const MESSAGE_BYTES = 160;
const TYPING_MS = 500;
const READ_MS_MAX = 2000;
/** Anything that arrives later than this after the last send counts as missing. */
const LATE_MS = 4000;

interface Member {
  readonly client: LoadClient;
  readonly group: number;
  readonly groupId: string;
  readonly directId: string;
  /** The other members of the group. */
  readonly others: readonly string[];
}

/** A recent message in a main timeline. */
interface Target {
  readonly sequence: number;
  /** The clients that have replied, and so read the later replies. In a DM, both users read them. */
  readonly readers: Set<LoadClient>;
}

const contentCodec = getCodec(ContentSchema);
const threadUpdateCodec = getCodec(UpdateThreadRequestSchema);

export async function runTeam(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { rate, warm, seconds } = options;
  const online = await createUsers(server.url, 'online', GROUPS * ONLINE);
  const offline = await createUsers(server.url, 'offline', GROUPS * OFFLINE);
  const team = new Team();
  const stopService = await startPushService(server.url, offline, (index) => team.onPush(index));
  try {
    for (let group = 0; group < GROUPS; group++)
      await team.addGroup(server, group, [
        ...online.splice(0, ONLINE),
        ...offline.splice(0, OFFLINE),
      ]);
    const chatting = team.chat(rate, warm + seconds);
    await sleep(warm * 1000);
    const before = await takeSample(server);
    team.fromMs = now();
    await chatting;
    team.untilMs = now();
    const after = await takeSample(server);
    const searchLagSeconds = await fetchSearchLag(server);
    await sleep(LATE_MS);
    return {
      sendsPerSecond: round(team.sends / seconds),
      serverCores: round((after.cpu - before.cpu) / seconds),
      syncsPer1000Sends: round(((after.syncs - before.syncs) * 1000) / team.sends),
      diskFlushesPer1000Sends: round(
        ((after.diskFlushes - before.diskFlushes) * 1000) / team.sends,
      ),
      switchesPerSend: round((after.switches - before.switches) / team.sends),
      serverRssMb: Math.round(getServerRss(server) / 1e6),
      searchLagSeconds,
      ...team.report(),
    };
  } finally {
    team.close();
    stopService();
  }
}

class Team {
  /** Operations count if they began in this period, however late they finish. */
  fromMs = Infinity;
  untilMs = Infinity;
  sends = 0;
  readonly #members: Member[] = [];
  readonly #latencies = { ack: new Histogram(), push: new Histogram(), receipt: new Histogram() };
  readonly #counts = {
    typingSeen: 0,
    presenceSeen: 0,
    replies: 0,
    threadReads: 0,
    mentions: 0,
    reactions: 0,
    lost: 0,
    refused: 0,
    closed: 0,
  };
  /** For each offline user, the send time of the oldest message since the last notification. */
  readonly #unpushed = new Map<number, number>();
  /** The time of each read marker in a DM, keyed by conversation and sequence number. */
  readonly #readTimes = new Map<string, number>();
  readonly #targets = new Map<string, Target[]>();

  /** The first accounts are online, and each has a DM with its neighbor. */
  async addGroup(server: ServerUnderLoad, group: number, accounts: Account[]): Promise<void> {
    const groupId = await createGroup(server.url, accounts);
    for (let first = 0; first < ONLINE; first += 2) {
      const pair = accounts.slice(first, first + 2) as [Account, Account];
      const directId = await createDirect(server.url, ...pair);
      for (const account of pair) {
        const client = this.#createClient(directId);
        await client.connect(server, account, { marks: true, turn: this.#members.length });
        const others = accounts.filter((one) => one !== account).map(({ userId }) => userId);
        client.sendRaw(encodeFocus([groupId, directId], others));
        this.#members.push({ client, group, groupId, directId, others });
      }
    }
  }

  async chat(rate: number, seconds: number): Promise<void> {
    const beganMs = now();
    for (let i = 0; i < rate * seconds; i++) {
      const waitMs = beganMs + (i * 1000) / rate - now();
      if (waitMs > 0) await sleep(waitMs);
      if (Math.random() < REACTIONS_PER_MESSAGE) this.#react(pick(this.#members) as Member);
      const member = pick(this.#members) as Member;
      const to = pickConversation(member);
      member.client.sendRaw(encodeTyping(to));
      setTimeout(() => this.#send(member, to), Math.random() * TYPING_MS);
    }
  }

  onPush(user: number): void {
    this.#record('push', this.#unpushed.get(user));
    this.#unpushed.delete(user);
  }

  report(): Report {
    const { ack, push, receipt } = this.#latencies;
    const latencies = {
      ackMs: ack.summary(),
      pushMs: push.summary(),
      receiptMs: receipt.summary(),
    };
    return { ...latencies, ...this.#counts, notPushed: this.#unpushed.size };
  }

  close(): void {
    for (const { client } of this.#members) client.close();
  }

  #send({ client, group, groupId, others }: Member, to: string): void {
    const sentMs = now();
    const root = Math.random() < REPLY_SHARE ? pick(this.#targets.get(to) ?? []) : undefined;
    const entities = to === groupId ? createMentions(others) : [];
    root?.readers.add(client);
    this.#counts.replies += Number(root !== undefined);
    this.#counts.mentions += entities.length;
    if (to === groupId && root === undefined)
      for (let user = group * OFFLINE; user < (group + 1) * OFFLINE; user++)
        if (!this.#unpushed.has(user)) this.#unpushed.set(user, sentMs);
    const text = { body: generateText(MESSAGE_BYTES), entities };
    client.send(to, encode({ message: { text, threadRoot: root?.sequence ?? 0 } }), (outcome) => {
      if (outcome !== 'commit') {
        this.#counts.refused++;
        return;
      }
      this.#counts.lost += to === groupId ? ONLINE - 1 : 1;
      if (this.#isMeasured(sentMs)) this.sends++;
      this.#record('ack', sentMs);
    });
  }

  #react(member: Member): void {
    const to = pickConversation(member);
    const sequence = pick(this.#targets.get(to) ?? [])?.sequence;
    if (sequence === undefined) return;
    const reaction = { target: { sequence }, emoji: pick(EMOJI) ?? '', op: 'add' };
    member.client.send(to, encode({ reaction }), (outcome) => {
      this.#counts[outcome === 'commit' ? 'reactions' : 'refused']++;
    });
  }

  #addTarget(conversation: string, sequence: number): void {
    const targets = this.#targets.get(conversation) ?? [];
    if (sequence <= (targets.at(-1)?.sequence ?? 0)) return;
    this.#targets.set(
      conversation,
      [...targets, { sequence, readers: new Set<LoadClient>() }].slice(-TARGETS_MAX),
    );
  }

  #readThread(
    client: LoadClient,
    request: { conversationId: string; root: number; readThrough: number },
  ): void {
    client
      .call('Threads.Update', Buffer.from(threadUpdateCodec.encode(request)), () => undefined)
      .then(
        () => this.#counts.threadReads++,
        () => this.#counts.refused++,
      );
  }

  #createClient(directId: string): LoadClient {
    const unread = new Map<string, number>();
    const read = (conversation: string): void => {
      const sequence = unread.get(conversation) ?? 0;
      unread.delete(conversation);
      if (conversation === directId) this.#readTimes.set(`${directId} ${sequence}`, now());
      client.markRead(conversation, sequence);
    };
    const client: LoadClient = new LoadClient({
      onRow: (conversation, sequence, { bytes, start, end }) => {
        // Shorter rows are reactions, or are left over from the setup.
        if (end - start < MESSAGE_BYTES) return;
        this.#counts.lost--;
        if (!unread.has(conversation)) setTimeout(read, Math.random() * READ_MS_MAX, conversation);
        unread.set(conversation, sequence);
        const root = readThreadRoot(new ProtoReader(bytes, start, end));
        if (root === 0) return this.#addTarget(conversation, sequence);
        const thread = this.#targets.get(conversation)?.find((one) => one.sequence === root);
        if (conversation !== directId && thread?.readers.has(client) !== true) return;
        const request = { conversationId: conversation, root, readThrough: sequence };
        setTimeout(() => this.#readThread(client, request), Math.random() * READ_MS_MAX);
      },
      onRead: (conversation, sequence) => {
        this.#record('receipt', this.#readTimes.get(`${conversation} ${sequence}`));
        this.#readTimes.delete(`${conversation} ${sequence}`);
      },
      onTyping: () => this.#counts.typingSeen++,
      onPresence: () => this.#counts.presenceSeen++,
      closed: () => this.#counts.closed++,
    });
    return client;
  }

  #isMeasured(beganMs: number): boolean {
    return beganMs >= this.fromMs && beganMs < this.untilMs;
  }

  #record(kind: 'ack' | 'push' | 'receipt', sinceMs: number | undefined): void {
    if (sinceMs !== undefined && this.#isMeasured(sinceMs))
      this.#latencies[kind].add((now() - sinceMs) * 1000);
  }
}

function pick<T>(items: readonly T[]): T | undefined {
  return items[Math.floor(Math.random() * items.length)];
}

function pickConversation({ groupId, directId }: Member): string {
  return Math.random() < GROUP_SHARE ? groupId : directId;
}

function createMentions(
  users: readonly string[],
): { type: string; length: number; userId?: string }[] {
  const choice = Math.random();
  if (choice < MENTION_ALL_SHARE) return [{ type: 'mention_all', length: 1 }];
  return choice < MENTION_ALL_SHARE + MENTION_SHARE
    ? [{ type: 'mention', length: 1, userId: pick(users) ?? '' }]
    : [];
}

function encode(content: Sparse<Content>): { readonly content: Buffer } {
  return { content: Buffer.from(contentCodec.encode(content)) };
}

/** Reads `message.thread_root` from a `Content`. */
function readThreadRoot(content: ProtoReader): number {
  while (content.next())
    if (content.field === 1)
      for (const message = content.nested(); message.next();)
        if (message.field === 14) return message.value;
  return 0;
}

/** Both users write, so that the DM is accepted. Returns its conversation ID. */
async function createDirect(url: string, one: Account, other: Account): Promise<string> {
  const send = async (from: Account, to: Account): Promise<string> => {
    const { status, body } = await call(
      url,
      'POST',
      `/v1/conversations/${toDirectTarget(to)}/messages`,
      {
        body: { body: { message: { text: { body: 'Hello' } } } },
        token: from.accessToken,
      },
    );
    if (status !== 201)
      throw new TypeError(`cannot create a DM: ${status} ${JSON.stringify(body)}`);
    return String(body['conversationId']);
  };
  await send(one, other);
  return send(other, one);
}
