/** The clients of one run, and the record of everything that the server acknowledged to them. */
import type { Client, Conversation } from '@parley/sdk';
import { mapParallel } from '../harness/users/accounts.ts';
import { startPushService } from '../harness/peers/push-service.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { GrpcService } from './grpc-service.ts';
import { HOST_IDS, PROXY_ADDRESS } from './hosts.ts';
import { Probes } from './probes.ts';
import { connectThrough, getCaddyUrl, PUBLIC_URL } from './proxies.ts';
import { signUp, type User } from './users.ts';

const CHAT_INTERVAL_MS = 500;
const INTERVAL_MS = 1000;
/** The most app starts, sign-ins or notifications that can be in flight. */
const POOL_SIZE = 8;

/** The clients that begin a fault on one host. */
interface HostClients {
  readonly user: User;
  readonly sender: Client;
  readonly caddySender: Client;
  /** This client makes no requests of its own, so it depends on the proxy or the node to end its connection. */
  readonly reader: Client;
  readonly readerId: string;
  readonly service: GrpcService;
  readonly serviceChat: string;
}

export class Workload {
  readonly problems: string[] = [];
  /** True if a client has lost the connection that `start` gave it. */
  hasReconnected = false;
  readonly #serviceToken: string;
  /** Maps each acknowledged text to its conversation. */
  readonly #messages = new Map<string, string>();
  readonly #files: { readonly owner: User; readonly id: string; readonly text: string }[] = [];
  readonly #awaited = new Map<string, () => void>();
  #closedApps: User[] = [];
  #signingIn: User[] = [];
  #offline: User[] = [];
  #strangers: User[] = [];
  #clients: HostClients[] = [];

  constructor(serviceToken: string) {
    this.#serviceToken = serviceToken;
  }

  get acknowledged(): { readonly messages: number; readonly files: number } {
    return { messages: this.#messages.size, files: this.#files.length };
  }

  async prepare(): Promise<void> {
    const createUsers = (count: number): Promise<User[]> =>
      mapParallel(count, () => this.#signUp(), 4);
    this.#closedApps = await createUsers(POOL_SIZE);
    this.#signingIn = await createUsers(POOL_SIZE);
    this.#strangers = await createUsers(4 * POOL_SIZE);
    this.#offline = await createUsers(POOL_SIZE);
    const accounts = this.#offline.map(({ firstSession }) => firstSession);
    const onPush = (i: number): void => this.#arrive(accounts[i]?.userId ?? '');
    await startPushService(PUBLIC_URL, accounts, onPush, { host: PROXY_ADDRESS });
    // An account without any conversation cannot open the app during a database outage.
    const service = new GrpcService(this.#serviceToken);
    for (const user of this.#closedApps) {
      await service.publish(this.#strangers[0]?.id ?? '', user.id, 'hello');
      await user.openApp();
    }
    service.close();
    await waitFor(() =>
      this.#closedApps.every((user) => user.firstSession.expireTimeMs < Date.now()),
    );
  }

  /** Connects new users to every host, and starts to probe. */
  async start(): Promise<Probes> {
    this.#clients = [];
    this.hasReconnected = false;
    for (const host of HOST_IDS)
      this.#clients.push(await connectThrough(host, () => this.#connect(host)));
    const probes = new Probes();
    for (const [i, clients] of this.#clients.entries()) {
      await this.#probeSdk(probes, clients, this.#getClients(i + 1));
      this.#probeGrpc(probes, clients, this.#getClients(i + 1));
    }
    this.#probeOtherFeatures(probes);
    return probes;
  }

  async stop(): Promise<void> {
    for (const { sender, caddySender, reader, service } of this.#clients) {
      service.close();
      await Promise.all([sender, caddySender, reader].map((client) => client.stop()));
    }
  }

  /** Requests a file, and ignores the result. */
  startDownload(): void {
    const file = this.#files.at(-1);
    file?.owner.request(`/media/${file.id}`).catch(() => undefined);
  }

  /** Reads back every message and file that was acknowledged during the run. */
  async verify(): Promise<void> {
    const service = new GrpcService(this.#serviceToken);
    const chats = [...new Set(this.#messages.values())];
    const texts = await mapParallel(chats.length, (i) => service.readTexts(chats[i] ?? ''));
    service.close();
    const copies = new Map<string, number>();
    for (const text of texts.flat()) copies.set(text, (copies.get(text) ?? 0) + 1);
    for (const [text, chat] of this.#messages) {
      const count = copies.get(text) ?? 0;
      if (count !== 1) this.problems.push(`${chat} has ${count} copies of the message ${text}`);
    }
    for (const owner of new Set(this.#files.map((file) => file.owner))) {
      await owner.signIn();
      for (const { id, text } of this.#files.filter((file) => file.owner === owner)) {
        const stored = await owner.request(`/media/${id}`).catch(String);
        if (stored !== text) this.problems.push(`the file ${id} is lost: ${stored}`);
      }
    }
  }

  #signUp(): Promise<User> {
    return signUp((problem) => this.problems.push(problem));
  }

  #getClients(turn: number): HostClients {
    return this.#clients[turn % this.#clients.length] as HostClients;
  }

  async #connect(host: number): Promise<HostClients> {
    const [user, caddyUser, readerUser] = await Promise.all([
      this.#signUp(),
      this.#signUp(),
      this.#signUp(),
    ]);
    const service = new GrpcService(this.#serviceToken);
    const [sender, caddySender, reader, serviceChat] = await Promise.all([
      user.connect(),
      caddyUser.connect(getCaddyUrl(host)),
      readerUser.connect(),
      service.publish(user.id, readerUser.id, 'hello'),
    ]);
    for (const { connection } of [sender, caddySender, reader])
      connection.subscribe(() => (this.hasReconnected ||= connection.get().phase !== 'live'));
    return { user, sender, caddySender, reader, readerId: readerUser.id, service, serviceChat };
  }

  async #probeSdk(probes: Probes, from: HostClients, to: HostClients): Promise<void> {
    const chat = from.sender.direct(to.readerId);
    await this.#send(chat);
    const timeline = to.reader.direct(from.user.id).timeline();
    timeline.subscribe(() => {
      for (const row of timeline.get().rows)
        if (row.is === 'message') this.#arrive(row.content?.text?.body ?? '');
    });
    const recordReceipt = probes.add('receive');
    probes.repeat('send', CHAT_INTERVAL_MS, () => {
      const text = crypto.randomUUID();
      recordReceipt(this.#expect(text));
      return this.#send(chat, text);
    });
    probes.repeat('history', CHAT_INTERVAL_MS, () => loadHistory(chat));
    const caddyChat = from.caddySender.direct(to.readerId);
    probes.repeat('caddySend', CHAT_INTERVAL_MS, () => this.#send(caddyChat));
  }

  #probeGrpc(probes: Probes, from: HostClients, to: HostClients): void {
    to.service.subscribe(from.serviceChat, (text) => this.#arrive(text));
    const recordReceipt = probes.add('subscribe');
    probes.repeat('publish', CHAT_INTERVAL_MS, async () => {
      const text = crypto.randomUUID();
      recordReceipt(this.#expect(text));
      this.#messages.set(text, await from.service.publish(from.user.id, from.readerId, text));
    });
    probes.repeat('read', CHAT_INTERVAL_MS, () => from.service.read(from.serviceChat, 10));
  }

  #probeOtherFeatures(probes: Probes): void {
    const { user, sender } = this.#getClients(0);
    probes.repeat('open', INTERVAL_MS, () => borrow(this.#closedApps, (one) => one.openApp()));
    probes.repeat('signIn', INTERVAL_MS, () => borrow(this.#signingIn, (one) => one.signIn()));
    probes.repeat('search', 2 * INTERVAL_MS, () => user.request('/v1/search/messages?query=hello'));
    probes.repeat('upload', INTERVAL_MS, () => this.#upload(user));
    probes.repeat('push', INTERVAL_MS, () =>
      borrow(this.#offline, ({ id }) =>
        Promise.all([this.#expect(id), this.#send(sender.direct(id))]),
      ),
    );
    // The numbers of hosts and strangers are coprime, so the first 96 pairs are new.
    let turn = 0;
    probes.repeat('newDm', 2 * INTERVAL_MS, () => {
      const { id } = this.#strangers[++turn % this.#strangers.length] as User;
      return this.#send(this.#getClients(turn).sender.direct(id));
    });
  }

  async #send(chat: Conversation, text: string = crypto.randomUUID()): Promise<void> {
    await chat.send({ text: { body: text } }).accepted;
    this.#messages.set(text, chat.id);
  }

  async #upload(owner: User): Promise<void> {
    const text = crypto.randomUUID();
    const body = new FormData();
    body.set('file', new Blob([text]), 'probe.bin');
    const response = await owner.request('/upload', { method: 'POST', body });
    this.#files.push({ owner, text, id: (JSON.parse(response) as { media_id: string }).media_id });
  }

  #expect(key: string): Promise<void> {
    return new Promise((resolve) => this.#awaited.set(key, resolve));
  }

  #arrive(key: string): void {
    this.#awaited.get(key)?.();
    this.#awaited.delete(key);
  }
}

/** Only the server can resolve a date, so the SDK's cache does not hide an outage. */
async function loadHistory(chat: Conversation): Promise<void> {
  const timeline = chat.timeline('latest', { keepOpen: true });
  await timeline.moveTo({ at: new Date(Date.now() - 60_000) });
  const { failed } = timeline.get();
  timeline.close();
  if (failed !== undefined) throw new Error(failed);
}

/** Returns undefined if all users are busy. Their attempts then already count as an outage. */
function borrow(pool: User[], use: (user: User) => Promise<unknown>): Promise<unknown> | undefined {
  const user = pool.shift();
  return user && use(user).finally(() => pool.push(user));
}
