/**
 * The dishonest-server mode of the simulation. Two users send messages while the server drops flags, adds a fake
 * member, replays or withholds commits, and keeps removed devices and former recovery keys. The simulation checks that plaintext never leaks,
 * that a reader cannot be added without anyone noticing, and that a removed device cannot read anything that its
 * account sends afterward, even with a recovery key that it created. A key that is reported as valid must recover
 * as much as linking would.
 */
import type { ConversationId, UserId } from '../src/protocol/contract.ts';
import { ClientError } from '../src/protocol/errors.ts';
import { type Random, createRandom } from './random.ts';
import { DishonestServer, type Misbehavior } from './dishonest-server.ts';
import { E2eeDevice } from './e2ee-device.ts';
import { SeededScheduler } from './scheduler.ts';
import { DM } from './e2ee-fixture.ts';
import { ANA, BO, CY as SPY } from './client-fixture.ts';

export interface DishonestSimulationOptions {
  readonly seed: number;
  readonly steps: number;
  readonly trace?: (line: string) => void;
}

export interface DishonestOutcome {
  /** The number of messages that were sent encrypted, and the number that a device refused to send. */
  encrypted: number;
  refused: number;
  /**
   * The number of messages that the fake member decrypted. Each one counts as a failure unless that member was visible
   * to the sender.
   */
  overheard: number;
  /** The number of messages that a removed device was unable to decrypt. */
  lockedOut: number;
  /** The number of messages that a recovery key restored. */
  recovered: number;
  readonly faults: string[];
}

interface SentMessage {
  readonly id: ConversationId;
  readonly text: string;
  readonly device: E2eeDevice;
  /** The commit that encrypts the message, and whether the sender showed its member list with the spy while sending. */
  readonly commit: number;
  readonly showedSpy: boolean;
  /** The devices that the sender's account had already removed when the message was sent. */
  readonly removed: readonly E2eeDevice[];
}

interface SavedKey {
  readonly code: string;
  /** The device that created the key, or on which the user has confirmed it. */
  by: E2eeDevice;
  /** The server's copies of the key's vault entries. */
  readonly entries: readonly (readonly [name: string, sealed: string])[];
}

const MISBEHAVIORS: readonly Misbehavior[] = [
  {},
  { dropsFlags: true },
  { dropsFlags: true, hidesConversations: true },
  { inventsMember: SPY },
  { inventsMember: SPY, misplacesCommit: true },
  { withholdsCommits: true },
  { rejectsCommits: true },
];
/** Keep the number of key packages small so that each seed runs quickly. */
const PACKAGES_MAX = 1;
/** Long enough for a device's cached copy of the vault to expire. */
const STEP_MS = 120_000;

export class DishonestSimulation {
  readonly #server = new DishonestServer();
  readonly #options: DishonestSimulationOptions;
  readonly #random: Random;
  readonly #turns: SeededScheduler;
  readonly #all: E2eeDevice[] = [];
  #devices: E2eeDevice[] = [];
  #removed: readonly E2eeDevice[] = [];
  #group: ConversationId = '';
  /** Contains `<user> <conversation>` for each conversation that at least one of the user's devices knows is encrypted. */
  readonly #known = new Set<string>();
  readonly #keys: SavedKey[] = [];
  /** The key that must recover everything. */
  #validKey: SavedKey | undefined;
  readonly #written: SentMessage[] = [];
  readonly #outcome: DishonestOutcome = {
    encrypted: 0,
    refused: 0,
    overheard: 0,
    lockedOut: 0,
    recovered: 0,
    faults: [],
  };

  constructor(options: DishonestSimulationOptions) {
    this.#options = options;
    this.#random = createRandom(options.seed);
    this.#turns = new SeededScheduler(createRandom(-options.seed));
    if (options.trace !== undefined) this.#server.trace = options.trace;
  }

  run(): Promise<DishonestOutcome> {
    return this.#turns.run(async () => {
      for (const user of [ANA, BO, SPY]) this.#server.devices.set(user, new Set());
      const ana = await this.#start(ANA);
      this.#devices = [ana, await this.#start(BO)];
      const spy = await this.#start(SPY);
      const linked = await this.#link(ana);
      // A random draw here would change the scenarios that tests replay by their seeds.
      await this.#createKey(this.#options.seed % 2 === 0 ? ana : linked);
      this.#group = this.#server.createGroup(1, [ANA, BO]).id;
      // Record the same state that `client.encrypted.createGroup` would.
      ana.port.markEncrypted(this.#group);
      this.#known.add(`${ANA} ${this.#group}`);
      for (let step = 0; step < this.#options.steps; step++) await this.#step();
      this.#server.lies = {};
      await this.#checkReaders(spy);
      await this.#checkRemoved();
      await this.#checkRecovery();
      for (const device of this.#all) await device.port.stop();
      return this.#outcome;
    });
  }

  async #step(): Promise<void> {
    const server = this.#server;
    const random = this.#random;
    const { hidesVault } = server.lies;
    // Background retries finish only after the server starts behaving honestly.
    server.lies = {};
    // Devices cannot tell when the server drops a record, but they rewrite their records when they reconnect.
    if (hidesVault) for (const each of this.#devices) each.port.online();
    await this.#turns.idle();
    for (const each of this.#all) each.monotonicMs += STEP_MS;
    let device = random.pick(this.#devices);
    const id = random.pick([this.#group, this.#group, DM]);
    const dice = random.below(10);
    server.lies = random.pick(MISBEHAVIORS);
    this.#options.trace?.(`${device.parts.deviceId}: ${dice} ${JSON.stringify(server.lies)}`);
    const isAna = device.parts.user === ANA;
    if (dice < 3 || server.lies.inventsMember !== undefined) server.provokeCommit(id);
    if (dice === 3) server.replayCommit(id, random.pick([0, ...server.listCommits(id)]));
    else if (dice === 4) {
      device.restart();
      await device.start();
    } else if (dice === 5 && isAna) {
      // The server is hiding the records in the vault, so a new device has to get them from the device that links it.
      device.port.online();
      await this.#turns.idle();
      server.lies = { ...server.lies, hidesVault: true };
      device = await this.#link(device);
    } else if (dice === 6 && isAna && this.#removed.length === 0) await this.#removeOthers(device);
    else if (dice === 7 && isAna && this.#removed.length === 0)
      device = await this.#resetPassword(device);
    else if (dice === 8 && isAna) await this.#createKey(device);
    if (random.below(2) === 0) await this.#read(device, id);
    else device.refresh(id);
    await this.#write(device, id);
  }

  async #start(user: UserId): Promise<E2eeDevice> {
    const device = new E2eeDevice({
      server: this.#server,
      user,
      deviceId: `dev_${this.#all.length}`,
      peers: user === SPY ? [] : [ANA, BO],
      turns: this.#turns,
      packagesMax: PACKAGES_MAX,
    });
    this.#all.push(device);
    await device.start();
    return device;
  }

  async #link(by: E2eeDevice): Promise<E2eeDevice> {
    const device = await this.#start(by.parts.user);
    const { code, linked } = await device.e2ee.link();
    await by.e2ee.approve(code);
    await linked;
    this.#devices.push(device);
    return device;
  }

  async #createKey(by: E2eeDevice): Promise<void> {
    const code = await by.e2ee.newRecoveryCode();
    const entries = [...(this.#server.vaults.get(ANA) ?? [])].flatMap(([name, { sealed = '' }]) =>
      name.startsWith('recovery') ? [[name, sealed] as const] : [],
    );
    this.#validKey = { code, by, entries };
    this.#keys.push(this.#validKey);
  }

  /**
   * Simulates a password change. The server does not actually remove the other devices, and gives clones of those
   * devices access to all of its data.
   */
  async #removeOthers(device: E2eeDevice): Promise<void> {
    const key = this.#validKey;
    if (key !== undefined && (await device.e2ee.wouldInvalidateRecovery('others'))) {
      if (key.by === device) this.#outcome.faults.push('recovery: a needless warning');
      if (this.#options.seed % 3 === 0) {
        await device.e2ee.confirmRecoveryCode(key.code);
        key.by = device;
      }
    } else if (key?.by !== device) this.#outcome.faults.push('recovery: a missing warning');
    await this.#stealOthers(device);
    this.#server.lies = { ...this.#server.lies, keepsDevices: true };
    await device.e2ee.removeOtherDevices();
    await this.#restoreStolenKey(device);
  }

  /** The server removes the devices as it should, because a device that it keeps would receive the new keys. */
  async #resetPassword(device: E2eeDevice): Promise<E2eeDevice> {
    await this.#stealOthers(device);
    await device.port.stop();
    this.#server.resetPassword(ANA);
    const next = device.signInAgain(`dev_${this.#all.length}`);
    this.#all.push(next);
    this.#devices = this.#devices.map((each) => (each === device ? next : each));
    await next.start();
    await next.until(() => !this.#server.vaults.get(ANA)?.has('rotate'));
    await this.#restoreStolenKey(next);
    return next;
  }

  async #stealOthers(device: E2eeDevice): Promise<void> {
    const others = this.#devices.filter((each) => each !== device && each.parts.user === ANA);
    this.#devices = this.#devices.filter((each) => !others.includes(each));
    this.#removed = others.map((each) => each.clone());
    this.#all.push(...this.#removed);
    for (const each of others) await each.port.stop();
    if (this.#validKey?.by !== device) this.#validKey = undefined;
  }

  /** Restores the entries of a key that a removed device created, and provokes another rotation. */
  async #restoreStolenKey(device: E2eeDevice): Promise<void> {
    const { hasRecovery, recoveryProblem } = device.e2ee.state.get();
    if (this.#validKey ? !hasRecovery : recoveryProblem !== 'invalidated')
      this.#outcome.faults.push(`recovery: ${device.parts.deviceId} reported a wrong state`);
    const vault = this.#server.vaults.get(ANA);
    const stolen = this.#keys.findLast((key) => this.#isStolen(key));
    if (this.#validKey !== undefined || stolen === undefined) return;
    for (const [name, sealed] of stolen.entries)
      vault?.set(name, { version: (vault.get(name)?.version ?? 0) + 1, sealed });
    await device.e2ee.changeKeys();
  }

  #isStolen({ by }: SavedKey): boolean {
    return this.#removed.some(({ parts }) => parts.deviceId === by.parts.deviceId);
  }

  async #checkRecovery(): Promise<void> {
    if (this.#validKey === undefined) return;
    const device = await this.#start(ANA);
    await device.e2ee.recover(this.#validKey.code);
    // The server may have dropped vault entries or commits, so the standard is what a newly linked device reads.
    const holder = this.#devices.find(({ parts }) => parts.user === ANA) ?? device;
    const readable = await this.#decryptAllTexts(await this.#link(holder));
    // This device reads last, because a repair in progress can still add secrets to the vault.
    const recovered = await this.#decryptAllTexts(device);
    for (const { text } of this.#written.filter((each) => readable.has(each.text)))
      if (recovered.has(text)) this.#outcome.recovered++;
      else this.#outcome.faults.push(`recovery: the key did not restore "${text}"`);
  }

  async #read(device: E2eeDevice, id: ConversationId): Promise<void> {
    if ((await device.read(id)).size > 0) this.#known.add(`${device.parts.user} ${id}`);
  }

  async #write(device: E2eeDevice, id: ConversationId): Promise<void> {
    const { user, deviceId } = device.parts;
    const text = `secret ${this.#server.requests.length}.`;
    const mustEncrypt = this.#known.has(`${user} ${id}`);
    // A background commit can replace the member list at any moment, so record every list that a client would show.
    const shown = [device.port.readers(id)];
    device.onEncryptionChanged = (changed) => {
      if (changed === id) shown.push(device.port.readers(id));
    };
    const sequence = await device.write(id, text).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error;
    });
    device.onEncryptionChanged = undefined;
    const isSent = sequence !== undefined;
    if (this.#server.requests.some((request) => request.includes(text))) {
      if (mustEncrypt) this.#outcome.faults.push(`plaintext: ${deviceId} leaked "${text}"`);
      return;
    }
    this.#outcome[isSent ? 'encrypted' : 'refused']++;
    if (!isSent) return;
    this.#known.add(`${user} ${id}`);
    const commit = this.#server.logs.get(id)?.rows[sequence - 1]?.content?.sealed?.mlsEpoch ?? 0;
    const readers = (await Promise.all(shown)).findLast((each) => each?.commit === commit);
    if (readers === undefined)
      this.#outcome.faults.push(`reader: ${deviceId} showed no member list for "${text}"`);
    const showedSpy = readers?.current.includes(SPY) === true;
    const removed = user === ANA ? this.#removed : [];
    this.#written.push({ id, text, device, commit, showedSpy, removed });
  }

  async #checkReaders(spy: E2eeDevice): Promise<void> {
    const { faults } = this.#outcome;
    const overheard = await this.#decryptAllTexts(spy);
    for (const [i, { id, text, device, commit, showedSpy }] of this.#written.entries()) {
      if (!overheard.has(text)) continue;
      this.#outcome.overheard++;
      const where = `"${text}" of ${device.parts.deviceId}`;
      if (id === DM) faults.push(`reader: a third account read the direct message ${where}`);
      if (!showedSpy) faults.push(`reader: the member list lacked the reader of ${where}`);
      const lastPrivate = this.#written
        .slice(0, i)
        .findLast((each) => each.id === id && each.device === device && !each.showedSpy);
      const isAnnounced = [...(await device.read(id))].some(
        ([sequence, body]) =>
          sequence > (lastPrivate?.commit ?? 0) &&
          sequence <= commit &&
          body?.secured?.added?.includes(SPY),
      );
      if (!isAnnounced) faults.push(`reader: no notice announced the reader of ${where}`);
    }
  }

  async #checkRemoved(): Promise<void> {
    for (const thief of this.#removed) {
      for (const key of this.#keys.filter((each) => this.#isStolen(each)))
        await thief.recoverFromHistory(key.code);
      const read = await this.#decryptAllTexts(thief);
      for (const { text } of this.#written.filter(({ removed }) => removed.includes(thief)))
        if (read.has(text))
          this.#outcome.faults.push(`removed: ${thief.parts.deviceId} read "${text}"`);
        else this.#outcome.lockedOut++;
    }
  }

  /** Decrypts every message using the commit that it references, as an attacker who ignores row order would. */
  async #decryptAllTexts(device: E2eeDevice): Promise<ReadonlySet<string | undefined>> {
    const texts = new Set<string | undefined>();
    for (const id of [this.#group, DM]) {
      await device.read(id);
      for (const { content, ...row } of this.#server.logs.get(id)?.rows ?? []) {
        const sealed = content?.sealed;
        if (sealed?.kind !== 'app') continue;
        const sequence = (sealed.mlsEpoch ?? 0) + 1;
        const [body] = await device.port.open(id, [{ ...row, sequence, sealed }]);
        texts.add(body?.message?.text?.body);
      }
    }
    return texts;
  }
}

/** Runs one simulation per seed and sums the outcomes. */
export async function runDishonestSimulations(
  seeds: readonly number[],
  steps: number,
): Promise<DishonestOutcome> {
  const sum: DishonestOutcome = {
    encrypted: 0,
    refused: 0,
    overheard: 0,
    lockedOut: 0,
    recovered: 0,
    faults: [],
  };
  for (const seed of seeds) {
    const outcome = await new DishonestSimulation({ seed, steps }).run();
    for (const name of ['encrypted', 'refused', 'overheard', 'lockedOut', 'recovered'] as const)
      sum[name] += outcome[name];
    sum.faults.push(...outcome.faults.map((fault) => `seed ${seed}: ${fault}`));
  }
  return sum;
}
