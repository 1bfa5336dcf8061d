/** A family member's device, and the SDK state that its screens render. */
import { type Client, createClient, type Found, memoryStore, type Timeline } from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { type EndToEnd, endToEnd } from '@parley/sdk/e2ee';
import {
  assessHistoryRisk,
  collapseUnreadable,
  explainUnreadable,
  type HistoryRisk,
  type KeyDeletion,
  type LinkedDevice,
  listLinkedDevices,
} from '@parley/sdk/internal';
import { nodeWebSocket } from '@parley/sdk/node';
import { waitFor } from '../../../core/testing/wait-for.ts';

export const PASSWORD = 'correct horse battery';

export class FamilyDevice {
  readonly name: string;
  auth: Auth;
  client!: Client;
  e2ee!: EndToEnd;
  userId = '';
  /** The device cannot fetch single rows through this sequence, as if retention had deleted them. */
  missingThrough = 0;
  readonly #url: string;
  readonly #username: string;
  readonly #store = memoryStore();

  constructor(url: string, username: string, name: string) {
    this.#url = url;
    this.#username = username;
    this.name = name;
    this.auth = createAuth({ url, device: { name } });
  }

  /** Like a page that stays open, a device that signs in again asks for its former ID. */
  async start(how: 'signUp' | 'logIn', phase: 'ready' | 'locked'): Promise<this> {
    const account = { username: this.#username, password: PASSWORD };
    this.userId = (await this.auth[how](account)).userId;
    this.e2ee = endToEnd({ replaceUnusedKeys: true, packagesMax: 4 });
    const connect = this.e2ee.connect.bind(this.e2ee);
    this.e2ee.connect = (client) => {
      const getRow = client.row.bind(client);
      client.row = async (id, at) => (at <= this.missingThrough ? undefined : getRow(id, at));
      return connect(client);
    };
    this.client = createClient({
      url: this.#url,
      credential: (why) => this.auth.credential(why),
      transports: [await nodeWebSocket()],
      e2ee: this.e2ee,
      store: this.#store,
    });
    await this.client.start();
    await waitFor(() => this.client.connection.get().phase === 'live', 'the connection');
    await this.e2ee.keyHolders('current');
    await this.waitForPhase(phase);
    return this;
  }

  /** Like a page that is loaded after its session has ended, the device keeps its keys but gets a new ID. */
  async signInWithNewId(): Promise<void> {
    await this.client.stop();
    await this.auth.signOut();
    this.auth = createAuth({ url: this.#url, device: { name: this.name } });
    await this.start('logIn', 'ready');
  }

  async getId(): Promise<string> {
    return (await this.client.devices.sessions()).find(({ current }) => current)?.deviceId ?? '';
  }

  waitForPhase(phase: string): Promise<unknown> {
    return waitFor(() => this.e2ee.state.get().phase === phase, `${this.name} to be ${phase}`);
  }

  async signOut(): Promise<void> {
    await this.client.signOut(true);
    await this.auth.signOut();
  }

  async linkFrom(other: FamilyDevice): Promise<void> {
    const { code, linked } = await this.e2ee.link();
    await other.e2ee.approve(code);
    await linked;
  }

  async send(id: string, body: string): Promise<void> {
    await this.client.conversation(id).send({ text: { body } }).accepted;
  }

  /** The devices that the unlock screen and the sign-out warning name. */
  async listNamed(): Promise<readonly LinkedDevice[]> {
    const devices = await listLinkedDevices(this.client.devices, this.e2ee);
    return devices.filter(({ isSignedIn }) => isSignedIn);
  }

  async assess(action: KeyDeletion): Promise<HistoryRisk> {
    const devices = await listLinkedDevices(this.client.devices, this.e2ee);
    const hasChats = this.client.encrypted?.inUse.get() === true;
    return assessHistoryRisk(action, { state: this.e2ee.state.get(), hasChats, devices });
  }

  open(id: string): Timeline {
    return this.client
      .conversation(id)
      .timeline('latest', { collapseUnreadable: true, keepOpen: true });
  }

  /** Returns the texts, with `[cause]` for each line that replaces unreadable messages. */
  readLines(timeline: Timeline): string[] {
    const reader = { me: this.userId, phase: this.e2ee.state.get().phase };
    return collapseUnreadable(timeline.get().rows, 0).flatMap((row) => {
      if (row.is === 'waiting') return `[${explainUnreadable(row, reader).cause}]`;
      return row.is === 'message' ? (row.content?.text?.body ?? '') : [];
    });
  }

  async see(id: string, lines: readonly string[]): Promise<void> {
    const timeline = this.open(id);
    await waitFor(
      () => this.readLines(timeline).join('|') === lines.join('|'),
      () => `${this.name} to show ${lines.join('|')}, not ${this.readLines(timeline).join('|')}`,
    ).finally(() => timeline.close());
  }

  async hasSavedName(id: string): Promise<boolean> {
    const key = ['sealed', id];
    const [record] = await this.#store.readCache('meta', { from: key, through: key });
    return (record?.value as { infoSavedThrough?: number })?.infoSavedThrough !== undefined;
  }

  async search(text: string): Promise<Found> {
    const search = this.client.search({ text });
    await search.more();
    return search.get();
  }
}
