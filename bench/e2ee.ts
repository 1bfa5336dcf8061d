/** The `e2ee` scenario: measures the client-side cost of encryption in groups of 2, 16 and 256 accounts. */
import type { Body } from '@parley/sdk';
import { makeDevices, makeUsers } from './accounts.ts';
import { round } from './fleet.ts';
import type { BenchOptions, Report } from './options.ts';
import { SealingDevice } from './sealing-device.ts';
import type { ServerUnderLoad } from './server-process.ts';

const SIZES = [2, 16, 256];
const MESSAGES = 1_000;
/** The number of membership changes while a device is offline. */
const CHANGES = 10;
const AT_ONCE = 8;

export async function e2ee(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const reports: [string, Report][] = [];
  for (const size of SIZES)
    reports.push([`members${size}`, await groupOf(size, server.url, options.bytes)]);
  return Object.fromEntries(reports);
}

async function groupOf(size: number, url: string, bytes: number): Promise<Report> {
  const accounts = await makeUsers(url, `sealed${size}x`, size + 1);
  const devices = accounts.map((account) => new SealingDevice(url, account));
  for (let at = 0; at < devices.length; at += AT_ONCE)
    await Promise.all(devices.slice(at, at + AT_ONCE).map((device) => device.start()));
  const [ana, bob, ...others] = devices as [SealingDevice, SealingDevice, ...SealingDevice[]];
  const guest = others.pop() ?? bob;
  for (const each of others) await each.stop();
  const members = [bob, ...others].map(({ account }) => account.userId);
  const group = { requestId: crypto.randomUUID(), encryption: 'mls', members };
  const made = await ana.ask<{ conversationId: string }>('Conversations.Create', group);
  const talk = new Talk(made.conversationId, [ana, bob], guest.account.userId);
  const text = 'x'.repeat(bytes);
  const change = await talk.changes(text);
  const message = await talk.messages(text);
  const late = await talk.late(url, `sealed${size}x0`);
  for (const device of [ana, bob, guest]) await device.stop();
  return { ...change, ...message, ...late };
}

/** A conversation in which Ana writes, Bob reads, and a third user joins and leaves. */
class Talk {
  readonly #id: string;
  readonly #ana: SealingDevice;
  readonly #bob: SealingDevice;
  readonly #guest: string;
  #seen = 0;

  constructor(id: string, [ana, bob]: readonly [SealingDevice, SealingDevice], guest: string) {
    this.#id = id;
    this.#ana = ana;
    this.#bob = bob;
    this.#guest = guest;
  }

  /** The first message after a membership change creates the commit, and the reader processes the commit and the message together. */
  async changes(text: string): Promise<Report> {
    const foundMs = await timed(() => this.#ana.write(this.#id, text));
    const joinMs = await this.#read();
    await this.#come();
    const addMs = await timed(() => this.#ana.write(this.#id, text));
    const followAddMs = await this.#read();
    await this.#go();
    const removeMs = await timed(() => this.#ana.write(this.#id, text));
    const followRemoveMs = await this.#read();
    for (let i = 0; i < CHANGES; i++) {
      await (i % 2 === 0 ? this.#come() : this.#go());
      await this.#ana.write(this.#id, text);
    }
    const catchUpMs = (await this.#read()) / CHANGES;
    return {
      ...{ foundMs, joinMs, addMs, followAddMs, removeMs, followRemoveMs },
      catchUpMsPerCommit: round(catchUpMs),
    };
  }

  async messages(text: string): Promise<Report> {
    const keys = Array.from({ length: MESSAGES }, () => crypto.randomUUID());
    const bodies = new Map<string, Body>();
    const sealMs = await each(keys, async (key) => {
      bodies.set(key, await this.#ana.seal(this.#id, { text, key }));
    });
    for (const [clientMessageId, body] of bodies)
      await this.#ana.ask('Messages.Send', { to: this.#id, clientMessageId, body });
    const page = await this.#bob.page(this.#id, this.#seen);
    const openMs = await each(page, (message) => this.#bob.open(this.#id, [message]));
    return { sealMs, openMs };
  }

  /** Reads Ana's entire history on a new device. */
  async late(url: string, name: string): Promise<Report> {
    const [account] = await makeDevices(url, name, 1);
    if (account === undefined) throw new TypeError('the device could not sign in');
    const device = new SealingDevice(url, account);
    await device.start();
    const { code, linked } = await device.e2ee.link();
    await this.#ana.e2ee.approve(code);
    await linked;
    await device.look(this.#id);
    const sums = { opened: 0, closed: 0 };
    const lateMs = await timed(async () => {
      let after = 0;
      for (let page = await device.page(this.#id, after); page.length > 0; ) {
        const { opened, closed } = await device.open(this.#id, page);
        sums.opened += opened;
        sums.closed += closed;
        after = page.at(-1)?.sequence ?? 0;
        page = await device.page(this.#id, after);
      }
    });
    await device.stop();
    return { lateMs, lateOpened: sums.opened, lateClosed: sums.closed };
  }

  async #come(): Promise<void> {
    const request = { conversationId: this.#id, userIds: [this.#guest] };
    await this.#ana.ask('Conversations.AddMembers', request);
    await this.#ana.look(this.#id);
  }

  async #go(): Promise<void> {
    const request = { conversationId: this.#id, userId: this.#guest };
    await this.#ana.ask('Conversations.RemoveMember', request);
    await this.#ana.look(this.#id);
  }

  /** Bob decrypts the new messages. The timing excludes the round trip to the server. */
  async #read(): Promise<number> {
    await this.#bob.look(this.#id);
    const page = await this.#bob.page(this.#id, this.#seen);
    this.#seen = page.at(-1)?.sequence ?? this.#seen;
    return timed(async () => {
      const { closed } = await this.#bob.open(this.#id, page);
      if (closed > 0) throw new TypeError(`${closed} messages could not be decrypted`);
    });
  }
}

async function timed(what: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await what();
  return round(performance.now() - began);
}

/** `cpu` is CPU time, which is independent of other load on the machine. */
async function each<T>(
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
