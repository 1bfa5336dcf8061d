/** The `e2ee` scenario: measures the client-side cost of encryption in groups of 2, 16 and 256 accounts. */
import type { Body } from '@parley/sdk';
import { createDevices, createUsers } from './accounts.ts';
import { round } from './fleet.ts';
import type { BenchOptions, Report } from './options.ts';
import { createTextGenerator } from './search-text.ts';
import { E2eeDevice } from './e2ee-device.ts';
import type { ServerUnderLoad } from './server-process.ts';

const SIZES = [2, 16, 256];
const MESSAGES = 1_000;
/** The number of membership changes that happen while a device is offline. */
const CHANGES = 10;
const AT_ONCE = 8;

export async function runE2ee(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const reports: [string, Report][] = [];
  for (const size of SIZES)
    reports.push([`members${size}`, await measureGroup(size, server.url, options.bytes)]);
  return Object.fromEntries(reports);
}

async function measureGroup(size: number, url: string, bytes: number): Promise<Report> {
  const accounts = await createUsers(url, `sealed${size}x`, size + 1);
  const devices = accounts.map((account) => new E2eeDevice(url, account));
  for (let at = 0; at < devices.length; at += AT_ONCE)
    await Promise.all(devices.slice(at, at + AT_ONCE).map((device) => device.start()));
  const [ana, bob, ...others] = devices as [E2eeDevice, E2eeDevice, ...E2eeDevice[]];
  const guest = others.pop() ?? bob;
  for (const each of others) await each.stop();
  const members = [bob, ...others].map(({ account }) => account.userId);
  const group = { requestId: crypto.randomUUID(), encryption: 'mls', members };
  const made = await ana.request<{ conversationId: string }>('Conversations.Create', group);
  const bench = new ConversationBench(made.conversationId, [ana, bob], guest.account.userId);
  const text = createTextGenerator(bytes).nextMessage();
  const change = await bench.measureChanges(text);
  const message = await bench.measureMessages(text);
  const late = await bench.measureNewDevice(url, `sealed${size}x0`);
  for (const device of [ana, bob, guest]) await device.stop();
  return { ...change, ...message, ...late };
}

/** A conversation in which Ana sends messages, Bob reads them, and a third user joins and leaves. */
class ConversationBench {
  readonly #id: string;
  readonly #ana: E2eeDevice;
  readonly #bob: E2eeDevice;
  readonly #guest: string;
  #seen = 0;

  constructor(id: string, [ana, bob]: readonly [E2eeDevice, E2eeDevice], guest: string) {
    this.#id = id;
    this.#ana = ana;
    this.#bob = bob;
    this.#guest = guest;
  }

  /**
   * The commit is created when the first message is sent after a membership change, so the reader processes the commit
   * and the message together.
   */
  async measureChanges(text: string): Promise<Report> {
    const foundMs = await measureMs(() => this.#ana.send(this.#id, text));
    const joinMs = await this.#read();
    await this.#addGuest();
    const addMs = await measureMs(() => this.#ana.send(this.#id, text));
    const followAddMs = await this.#read();
    await this.#removeGuest();
    const removeMs = await measureMs(() => this.#ana.send(this.#id, text));
    const followRemoveMs = await this.#read();
    for (let i = 0; i < CHANGES; i++) {
      await (i % 2 === 0 ? this.#addGuest() : this.#removeGuest());
      await this.#ana.send(this.#id, text);
    }
    const catchUpMs = (await this.#read()) / CHANGES;
    return {
      ...{ foundMs, joinMs, addMs, followAddMs, removeMs, followRemoveMs },
      catchUpMsPerCommit: round(catchUpMs),
    };
  }

  async measureMessages(text: string): Promise<Report> {
    const keys = Array.from({ length: MESSAGES }, () => crypto.randomUUID());
    const bodies = new Map<string, Body>();
    const sealMs = await measureEach(keys, async (key) => {
      bodies.set(key, await this.#ana.encrypt(this.#id, { text, key }));
    });
    for (const [clientMessageId, body] of bodies)
      await this.#ana.request('Messages.Send', { to: this.#id, clientMessageId, body });
    const page = await this.#bob.fetchPage(this.#id, this.#seen);
    const openMs = await measureEach(page, (message) => this.#bob.decrypt(this.#id, [message]));
    return { sealMs, openMs };
  }

  /** Reads Ana's entire history on a new device. */
  async measureNewDevice(url: string, name: string): Promise<Report> {
    const [account] = await createDevices(url, name, 1);
    if (account === undefined) throw new TypeError('the device could not sign in');
    const device = new E2eeDevice(url, account);
    await device.start();
    const { code, linked } = await device.e2ee.link();
    await this.#ana.e2ee.approve(code);
    await linked;
    await device.refresh(this.#id);
    const sums = { opened: 0, closed: 0 };
    const lateMs = await measureMs(async () => {
      let after = 0;
      for (let page = await device.fetchPage(this.#id, after); page.length > 0; ) {
        const { opened, closed } = await device.decrypt(this.#id, page);
        sums.opened += opened;
        sums.closed += closed;
        after = page.at(-1)?.sequence ?? 0;
        page = await device.fetchPage(this.#id, after);
      }
    });
    await device.stop();
    return { lateMs, lateOpened: sums.opened, lateClosed: sums.closed };
  }

  async #addGuest(): Promise<void> {
    const request = { conversationId: this.#id, userIds: [this.#guest] };
    await this.#ana.request('Conversations.AddMembers', request);
    await this.#ana.refresh(this.#id);
  }

  async #removeGuest(): Promise<void> {
    const request = { conversationId: this.#id, userId: this.#guest };
    await this.#ana.request('Conversations.RemoveMember', request);
    await this.#ana.refresh(this.#id);
  }

  /** Bob decrypts the new messages. The timing excludes the round trip to the server. */
  async #read(): Promise<number> {
    await this.#bob.refresh(this.#id);
    const page = await this.#bob.fetchPage(this.#id, this.#seen);
    this.#seen = page.at(-1)?.sequence ?? this.#seen;
    return measureMs(async () => {
      const { closed } = await this.#bob.decrypt(this.#id, page);
      if (closed > 0) throw new TypeError(`${closed} messages could not be decrypted`);
    });
  }
}

async function measureMs(what: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await what();
  return round(performance.now() - began);
}

/** `cpu` is CPU time, which is independent of other load on the machine. */
async function measureEach<T>(
  things: readonly T[],
  what: (thing: T) => Promise<unknown>,
): Promise<Report> {
  const took: number[] = [];
  const before = process.cpuUsage();
  for (const thing of things) {
    const began = performance.now();
    await what(thing);
    took.push(performance.now() - began);
  }
  const { user, system } = process.cpuUsage(before);
  took.sort((a, b) => a - b);
  const at = (share: number): number => round(took[Math.floor(took.length * share)] ?? 0);
  return { p50: at(0.5), p99: at(0.99), cpu: round((user + system) / 1_000 / things.length) };
}
