/** A few users with their devices and conversations, and the steps that actions are made of. */
import assert from 'node:assert/strict';
import type { Conversation, MessageRef } from '@parley/sdk';
import { seededRandom } from '../../../../core/testing/seeded-random.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import { type Chat, createChat, findDifferences } from './chat-model.ts';
import { WorldDevice } from './world-device.ts';
import type { WorldServer } from './world-server.ts';

const NAMES = ['ana', 'bob', 'cyd', 'dan', 'eve', 'fay', 'gus', 'hal'];

export interface Person {
  readonly name: string;
  readonly username: string;
  readonly userId: string;
  password: string;
  recoveryKey: string | undefined;
  /** The devices that have the account's keys. There is at least one between actions. */
  devices: WorldDevice[];
}

/** The server's view of a conversation. Actions use it to find out who is allowed to do what. */
export interface ChatState {
  readonly head?: number;
  readonly closed?: boolean;
  readonly archived?: boolean;
  readonly messageTimerMs?: number;
  readonly keepMs?: number;
  readonly encryption?: string;
  readonly settings?: {
    readonly history?: 'from_join' | 'all';
    readonly send?: 'all' | 'admins';
    readonly add?: 'all' | 'admins';
  };
  /** Maps names to roles. */
  readonly roles: ReadonlyMap<string, string>;
}

/** A member's device that has caught up with a conversation. */
export interface Actor {
  readonly person: Person;
  readonly device: WorldDevice;
  readonly conversation: Conversation;
}

/** The part of a world that a restore takes back. */
interface Model {
  chats: Chat[];
  /** Each entry is the blocking user and the blocked user. */
  blocks: (readonly [string, string])[];
}

export class World {
  readonly seed: number;
  readonly server: WorldServer;
  readonly steps: string[] = [];
  people: Person[] = [];
  model: Model = { chats: [], blocks: [] };
  /** The last user who joined or cleared a conversation. Account actions prefer this user, who cannot see all of its rows. */
  subject: string | undefined;
  readonly lostKeys: Set<string> = new Set();
  readonly #random: { unit(): number };
  readonly #devices: WorldDevice[] = [];
  #signUps = 0;
  #labels = 0;

  constructor(seed: number, server: WorldServer) {
    this.seed = seed;
    this.server = server;
    this.#random = seededRandom(seed);
  }

  chance(probability: number): boolean {
    return this.#random.unit() < probability;
  }

  pick<T>(items: Iterable<T>): T | undefined {
    const all = [...items];
    return all[Math.floor(this.#random.unit() * all.length)];
  }

  shuffle<T>(items: Iterable<T>): T[] {
    const ranked = [...items].map((item) => ({ item, rank: this.#random.unit() }));
    return ranked.toSorted((a, b) => a.rank - b.rank).map(({ item }) => item);
  }

  /** Returns a text that is unique in this world. */
  label(prefix: string): string {
    return `${prefix}${++this.#labels}`;
  }

  /** Adds a detail to the current step. */
  note(detail: string): void {
    this.steps.push(`${this.steps.pop() ?? ''} ${detail}`);
  }

  get canSignUp(): boolean {
    return this.#signUps < NAMES.length;
  }

  async signUp(): Promise<Person> {
    const name = NAMES[this.#signUps++] ?? assert.fail('no name is left');
    const account = { username: `${name}${this.seed}`, password: 'correct horse battery' };
    const device = this.#createDevice(name);
    const { userId } = await device.auth.signUp(account);
    await device.start();
    // Until an account has an encrypted conversation, a new device replaces its keys instead of waiting to be linked.
    const notes = device.client.encrypted?.createGroup({ name: 'Notes', members: [] });
    await waitUntilSent(notes?.send({ text: { body: 'first note' } }) ?? assert.fail(), 'a note');
    const person = { ...account, name, userId, recoveryKey: undefined, devices: [device] };
    this.people.push(person);
    return person;
  }

  /** Returns a new device, which is locked. */
  async signIn(person: Person): Promise<WorldDevice> {
    const device = this.#createDevice(person.name);
    await device.auth.logIn({ username: person.username, password: person.password });
    await device.start('locked');
    return device;
  }

  /** Signs in on a device whose session has ended, and which still has its keys. */
  async signInAgain({ username, password }: Person, device: WorldDevice): Promise<void> {
    await device.stop();
    await device.auth.logIn({ username, password });
    await device.start();
  }

  #createDevice(user: string): WorldDevice {
    const device = new WorldDevice(this.server, `${user}/${this.#devices.length + 1}`);
    this.#devices.push(device);
    return device;
  }

  getPerson(name: string): Person {
    return this.people.find((each) => each.name === name) ?? assert.fail(`${name} is gone`);
  }

  /** Prefers a device that is online, so that the others miss more. */
  async useDevice({ devices }: Person): Promise<WorldDevice> {
    const online = devices.filter(({ isOnline }) => isOnline);
    const device = this.pick(online.length > 0 ? online : devices) ?? assert.fail('no device');
    if (!device.isOnline) await device.start();
    return device;
  }

  addChat(fields: Omit<Parameters<typeof createChat>[0], 'label'>): Chat {
    const chat = createChat({ ...fields, label: this.label(fields.kind) });
    this.model.chats.push(chat);
    this.note(`${chat.label}(${fields.founders.join()})`);
    return chat;
  }

  /** Calls the server-side API for a conversation. `route` is a method and an optional path, such as `POST /close`. */
  callBackend<T>({ id }: Chat, route: string, body?: object): Promise<T> {
    const [method, path = ''] = route.split(' ');
    return this.server.backend.call<T>(`${method} conversations/parley:${id}${path}`, body);
  }

  async fetchState(chat: Chat): Promise<ChatState> {
    const [state, { members = [] }] = await Promise.all([
      this.callBackend<Omit<ChatState, 'roles'>>(chat, 'GET'),
      this.callBackend<{ members?: { userId: string; role?: string }[] }>(chat, 'GET /members'),
    ]);
    const roles = this.people.flatMap(({ name, userId }) => {
      const member = members.find((each) => each.userId === userId);
      return member ? [[name, member.role ?? 'member'] as const] : [];
    });
    return { ...state, roles: new Map(roles) };
  }

  isBlocked(a: string, b: string): boolean {
    return this.model.blocks.some((pair) => pair.includes(a) && pair.includes(b));
  }

  listSenders(chat: Chat, { closed, archived, settings, roles }: ChatState): string[] {
    const [first = '', second = ''] = chat.founders;
    if (closed || archived || (chat.kind === 'direct' && this.isBlocked(first, second))) return [];
    return [...chat.members].filter(
      (name) =>
        !chat.muted.has(name) && (settings?.send !== 'admins' || roles.get(name) !== 'member'),
    );
  }

  async getActor(chat: Chat, name: string, on?: WorldDevice): Promise<Actor> {
    const person = this.getPerson(name);
    const device = on ?? (await this.useDevice(person));
    const conversation = device.client.conversation(chat.id);
    let serverHead: number | undefined;
    await waitFor(
      async () => {
        serverHead = (await this.callBackend<ChatState>(chat, 'GET')).head;
        const { head, role } = conversation.info.get();
        return role !== undefined && head === serverHead;
      },
      () =>
        `${device.name} to reach row ${serverHead} of ${chat.label}, not ${conversation.info.get().head}`,
    );
    this.note(`${device.name} in ${chat.label}`);
    return { person, device, conversation };
  }

  /** `conversation` can be a thread. */
  async send(chat: Chat, { person, device, conversation }: Actor): Promise<void> {
    const text = this.label('m');
    const expires = conversation.info.get().messageTimerMs > 0;
    const ref = conversation.send({ text: { body: text } });
    const sequence = await waitUntilSent(ref, `${device.name}'s message in ${chat.label}`);
    this.note(`${text}@${sequence}`);
    chat.messages.push({
      key: ref.key,
      sequence,
      sender: person.name,
      text,
      expires,
      isEncrypted: chat.isEncrypted,
      isReply: conversation.threadRoot !== undefined,
      isDeleted: false,
      age: 'new',
      audience: new Set(chat.members),
      readers: new Map([...chat.members].map((name) => [name, 'must'])),
    });
  }

  /** Waits until the device shows what the model says. */
  async checkHistory(chat: Chat, user: string, device: WorldDevice): Promise<void> {
    let differences: string[] = [];
    await device.view(chat.id, (readRows) =>
      waitFor(
        async () => {
          differences = findDifferences(chat, user, await readRows(), this.lostKeys);
          return differences.length === 0;
        },
        () => `${device.name} to show ${chat.label}, but ${differences.join('; ')}`,
      ),
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.#devices.map((device) => device.stop()));
  }
}

/** Returns the row's sequence. */
export async function waitUntilSent(ref: MessageRef, what: string): Promise<number> {
  const describe = (): string => `${what} to be sent: ${JSON.stringify(ref.state.get())}`;
  // The assertion below reports a rejection with its reason.
  ref.accepted.catch(() => undefined);
  await waitFor(() => ref.state.get().is !== 'SENDING', describe);
  assert.notEqual(ref.state.get().is, 'FAILED', `Expected ${describe()}`);
  return (await ref.accepted).sequence;
}
