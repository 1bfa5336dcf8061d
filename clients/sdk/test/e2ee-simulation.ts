/**
 * Simulates users with several devices who concurrently send messages, join and leave groups, lose their storage,
 * remove devices and reset passwords, while some responses are lost. The simulation tracks what each device is allowed to read, and at the
 * end compares that with what it can actually read. Chats have timers, and forward secrecy is on for three seeds in four.
 */
import type { DeviceRecord } from '../src/e2ee/device-record.ts';
import { DAY_MS } from '../src/e2ee/key-upkeep.ts';
import type { ConversationId, Message, UserId } from '../src/protocol/contract.ts';
import { ClientError, getReason } from '../src/protocol/errors.ts';
import { directConversationId, encodeId } from '../src/protocol/ids.ts';
import { type Random, createRandom } from './random.ts';
import { E2eeDevice } from './e2ee-device.ts';
import { decryptRecording } from './e2ee-forensics.ts';
import { type Log, E2eeServer } from './e2ee-server.ts';
import { SeededScheduler } from './scheduler.ts';

interface SimulatedUser {
  readonly user: UserId;
  readonly devices: E2eeDevice[];
  /** The recovery key that must work, the remaining devices that created or received it, and copies of removed ones. */
  recovery?: {
    readonly code: string;
    readonly knownBy: Set<E2eeDevice>;
    readonly seenBy: E2eeDevice[];
  };
  /** True if a key has stopped working and has not been replaced. */
  isKeyInvalid?: boolean;
  /** Earlier rows are unreadable because the account was reset. */
  readonly readsFrom: Map<ConversationId, number>;
}

/** A range of rows that must not be decryptable. */
interface ForbiddenRange {
  readonly id: ConversationId;
  readonly from: number;
  /** A removed member may be added again. */
  end: number;
  readonly isMembers: boolean;
}

/** An attacker who has been locked out but has a copy of everything that was on the device. */
interface Intruder {
  readonly device: E2eeDevice;
  readonly closed: readonly ForbiddenRange[];
  /** A recovery key that the device knew, and that has since been retired or replaced. */
  readonly code?: string | undefined;
}

export interface E2eeSimulationOptions {
  readonly seed: number;
  readonly devices: number;
  readonly steps: number;
  /** Called with a log line for each event. */
  readonly trace?: (line: string) => void;
}

/** The results of a run. */
export interface SimulationResult {
  /** Messages that an authorized device decrypted, counted once per device. */
  opened: number;
  /** Messages that an unauthorized device failed to decrypt, counted the same way. */
  closed: number;
  /**
   * The number of devices that were linked by another device, restored with the recovery code, reset and removed,
   * respectively.
   */
  added: number;
  restored: number;
  reset: number;
  removed: number;
  passwordResets: number;
  /** Key rotations that a recovery key survived, and those that invalidated one. */
  survived: number;
  invalidated: number;
  /** Recovery keys that the server stored but the user never saw. */
  interrupted: number;
  /** Scheduled vault keys, and expired messages that a copied device failed to decrypt from the server's recording. */
  renewals: number;
  forgotten: number;
  /** Messages that should have been readable but were not, and messages that were read but should not have been. */
  readonly faults: string[];
}

type Action = readonly [
  /** This action is chosen if a random number is below this bound and at or above the previous action's bound. */
  end: number,
  what: string,
  act: (user: SimulatedUser, device: E2eeDevice) => unknown,
];

const GROUPS = 2;
const INTERRUPTED_OF = 5;
const PER_PERSON = 2.5;
const OFFLINE_STEPS_MAX = 25;
const OFFLINE_MS_MAX: number = 120 * DAY_MS;
const TIMER_DAYS = [0, 1, 1, 7, 365];
const DAYS_MAX = 4;
/** The manual promises that an expired message is protected after this many days. */
const WINDOW_DAYS = 14;

export class E2eeSimulation {
  readonly #server = new E2eeServer();
  readonly #size: E2eeSimulationOptions;
  readonly #random: Random;
  readonly #turns: SeededScheduler;
  readonly #users: SimulatedUser[] = [];
  readonly #groups: Log[] = [];
  readonly #intruders: Intruder[] = [];
  readonly #texts = new Map<string, string>();
  readonly #outcome: SimulationResult = {
    opened: 0,
    closed: 0,
    added: 0,
    restored: 0,
    reset: 0,
    removed: 0,
    passwordResets: 0,
    survived: 0,
    invalidated: 0,
    interrupted: 0,
    renewals: 0,
    forgotten: 0,
    faults: [],
  };
  readonly #acts: readonly Action[] = [
    [28, 'writes', (user, device) => this.#write(user, device)],
    [40, 'three write at once', () => this.#writeAtOnce()],
    [50, 'reads', (user, device) => device.read(this.#random.pick(this.#listConversations(user)))],
    [63, 'members change', () => this.#changeMembers()],
    [68, 'starts again', (_, device) => restartDevice(device)],
    [71, 'is taken over', (user, device) => device.takeOver(this.#write(user, device))],
    [75, 'loses its storage', (user, device) => this.#loseStorage(user, device)],
    [78, 'signs in after a reset', (user, device) => this.#resetPassword(user, device)],
    [80, 'is joined by a recovered device', (user) => this.#newDevice(user, 'recovery')],
    [85, 'is removed', (user, device) => this.#removeDevice(user, device)],
    [94, 'makes a recovery code', (user, device) => this.#newRecovery(user, device)],
    [97, 'is away, and weeks pass', (_, device) => this.#leave(device)],
    [100, 'repeats a commit', (user) => this.#repeatCommit(user)],
    [106, 'sets a timer', (user) => this.#setTimer(user)],
    [114, 'days pass', () => this.#passDays(1 + this.#random.below(DAYS_MAX))],
  ];
  #steps = 0;
  #count = 0;

  constructor(size: E2eeSimulationOptions) {
    this.#size = size;
    this.#random = createRandom(size.seed);
    this.#turns = new SeededScheduler(createRandom(-size.seed));
    this.#server.hasForwardSecrecy = size.seed % 4 !== 0;
    if (size.trace !== undefined) this.#server.trace = size.trace;
  }

  run(): Promise<SimulationResult> {
    return this.#turns.run(() => this.#live());
  }

  async #live(): Promise<SimulationResult> {
    const count = Math.max(2, Math.round(this.#size.devices / PER_PERSON));
    const users = Array.from({ length: count }, (_, i) => createUserId(i + 1));
    for (const user of users) {
      this.#server.devices.set(user, new Set());
      this.#users.push({ user, devices: [], readsFrom: new Map() });
    }
    for (const user of this.#users) await this.#firstDevice(user);
    for (let i = count; i < this.#size.devices; i++) await this.#newDevice(this.#anybody());
    for (let i = 0; i < GROUPS; i++) this.#groups.push(this.#server.createGroup(i + 1, users));
    for (const log of this.#groups) log.timerMs = this.#random.pick(TIMER_DAYS) * DAY_MS;
    while (this.#steps++ < this.#size.steps) await this.#step();
    return this.#verify();
  }

  async #step(): Promise<void> {
    const user = this.#anybody();
    const device = this.#pickDevice(user);
    const dice = this.#random.below(this.#acts.at(-1)?.[0] ?? 0);
    const [, what, act] = this.#acts.find(([end]) => dice < end) as Action;
    this.#size.trace?.(`${device.parts.deviceId}: ${what}`);
    await act(user, device);
  }

  async #write(user: SimulatedUser, device: E2eeDevice): Promise<void> {
    const id = this.#random.pick(this.#listConversations(user));
    const text = `${++this.#count}`;
    try {
      const sequence = await device.write(id, text);
      this.#texts.set(`${id} ${sequence}`, text);
    } catch (error) {
      // Another user concurrently removed this member from the group.
      if (getReason(error) !== 'NOT_A_MEMBER') throw error;
    }
  }

  async #writeAtOnce(): Promise<void> {
    const writers = Array.from({ length: 3 }, () => this.#anybody());
    const writing = writers.map((one) => this.#write(one, this.#pickDevice(one)));
    if (this.#random.below(3) === 0) this.#changeMembers();
    await Promise.all(writing);
  }

  #changeMembers(): void {
    const log = this.#random.pick(this.#groups);
    const { user, devices } = this.#anybody();
    if (!log.members.has(user)) {
      this.#server.changeMembers(log, user, 'added');
      for (const { device, closed } of this.#intruders)
        for (const rows of closed)
          if (device.parts.user === user && rows.id === log.id && rows.isMembers)
            rows.end = Math.min(rows.end, log.rows.length);
      return;
    }
    if (log.members.size < 2) return;
    this.#server.changeMembers(log, user, 'removed');
    const device = this.#random.pick(devices).clone();
    const rows = { id: log.id, from: log.rows.length, end: Infinity, isMembers: true };
    this.#intruders.push({ device, closed: [rows] });
  }

  async #firstDevice(user: SimulatedUser): Promise<void> {
    const device = this.#device(user);
    await device.start();
    await device.until(() => device.isReady);
  }

  async #newDevice(user: SimulatedUser, prefers?: 'recovery'): Promise<E2eeDevice> {
    const device = this.#device(user);
    await device.start();
    await this.#letIn(user, device, prefers);
    return device;
  }

  async #letIn(user: SimulatedUser, device: E2eeDevice, prefers?: 'recovery'): Promise<void> {
    const other = user.devices.find((each) => each !== device && each.isReady);
    const { recovery } = user;
    if (other !== undefined && !(prefers && recovery)) {
      const { code, linked } = await device.retry(() => device.e2ee.link());
      await other.retry(() => other.e2ee.approve(code));
      await linked;
      this.#outcome.added++;
    } else if (recovery !== undefined) {
      await device.retry(() => device.e2ee.recover(recovery.code));
      recovery.knownBy.add(device);
      this.#outcome.restored++;
    } else {
      await device.retry(() => device.e2ee.beginAnew());
      this.#outcome.reset++;
      for (const { id, rows } of this.#server.logs.values())
        user.readsFrom.set(id, rows.length + 1);
    }
    await device.until(() => device.isReady);
  }

  async #newRecovery(user: SimulatedUser, device: E2eeDevice): Promise<void> {
    const countStored = (): number => this.#server.recoveryHistory.get(user.user)?.length ?? 0;
    await checkKeys(device);
    const storedBefore = countStored();
    const former = user.recovery;
    if (this.#random.below(INTERRUPTED_OF) === 0)
      device.onHandled = (_, { name }) => {
        if (name === 'recovery') throw new ClientError('COMMIT_UNKNOWN', 'the response was lost');
      };
    // A user does not always try again after an error.
    const code = await device.e2ee.newRecoveryCode().catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error;
    });
    device.onHandled = undefined;
    if (typeof code === 'string') {
      user.recovery = { code, knownBy: new Set([device]), seenBy: [] };
      user.isKeyInvalid = false;
    } else if (countStored() > storedBefore) {
      delete user.recovery;
      user.isKeyInvalid = true;
      this.#outcome.interrupted++;
    }
    // Publishes the key's record if that request was lost.
    await checkKeys(device);
    await device.until(() => !isRotating(device));
    if (former !== undefined && former !== user.recovery) this.#lockOut(former.seenBy, former.code);
    this.#verifyRecoveryState(user, device);
  }

  #leave(device: E2eeDevice): void {
    device.awayUntil = this.#steps + this.#random.below(OFFLINE_STEPS_MAX);
    this.#server.advance(this.#random.below(OFFLINE_MS_MAX));
  }

  #setTimer(user: SimulatedUser): void {
    const log = this.#server.logs.get(this.#random.pick(this.#listConversations(user)));
    if (log !== undefined) log.timerMs = this.#random.pick(TIMER_DAYS) * DAY_MS;
  }

  /** The devices that are not away connect every day. The last day's work overlaps with the next steps. */
  async #passDays(days: number): Promise<void> {
    for (let day = 0; day < days; day++) {
      await this.#turns.idle();
      this.#server.advance(DAY_MS);
      for (const device of this.#users.flatMap(({ devices }) => devices))
        if (device.awayUntil <= this.#steps) device.port.online();
    }
  }

  /** A member replays an earlier commit from this or another conversation. With the server's help, a removed member could do the same. */
  #repeatCommit({ user }: SimulatedUser): void {
    const logs = [...this.#server.logs.values()];
    const log = this.#random.pick(logs.filter(({ members }) => members.has(user)));
    const commits = logs.flatMap(({ rows }) =>
      rows.flatMap(({ content }) => (content?.sealed?.kind === 'commit' ? [content.sealed] : [])),
    );
    if (commits.length === 0 || log === undefined || log.encryption === 'none') return;
    const sealed = this.#random.pick(commits);
    const previous = this.#random.pick([0, sealed.previous ?? 0, log.mlsCommit]);
    const body = { sealed: { ...sealed, previous, mlsEpoch: log.mlsEpoch } };
    const peer = [...log.members.keys()].find((each) => each !== user) ?? user;
    const to = log.kind === 'group' ? log.id : `direct:${peer}`;
    const clientMessageId = `repeated ${++this.#count}`;
    this.#server.call(user, '', 'Messages.Send', { to, clientMessageId, body });
  }

  async #loseStorage(user: SimulatedUser, device: E2eeDevice): Promise<void> {
    device.storage.clear();
    user.recovery?.knownBy.delete(device);
    await restartDevice(device);
    if (!device.isReady) await this.#letIn(user, device);
  }

  async #removeDevice(user: SimulatedUser, device: E2eeDevice): Promise<void> {
    const other = user.devices.find((each) => each !== device);
    if (other === undefined) {
      await this.#newDevice(user);
      return;
    }
    user.devices.splice(user.devices.indexOf(device), 1);
    this.#outcome.removed++;
    const stolen = device.clone();
    device.isRemoved = true;
    this.#server.removeDevice(user.user, device.parts.deviceId);
    await device.port.stop();
    await other.retry(() => other.e2ee.changeKeys());
    this.#recordRotation(user, other, [[device, stolen]]);
    // Other users learn about the new keys within an hour.
    for (const each of user.devices) each.port.online();
  }

  /** Removes every device. The user then signs in on the same device, or recovers on a new one. */
  async #resetPassword(user: SimulatedUser, device: E2eeDevice): Promise<void> {
    this.#outcome.passwordResets++;
    const isSame = user.recovery === undefined || this.#random.below(3) > 0;
    // The device must have the latest keys, because the reset deletes any that are waiting for it.
    await this.#turns.idle();
    await checkKeys(device);
    const former = user.devices.splice(0);
    const lost = former.filter((each) => !isSame || each !== device);
    const stolen = lost.map((each) => [each, each.clone()] as const);
    for (const each of former) {
      each.isRemoved = true;
      await each.port.stop();
    }
    this.#server.resetPassword(user.user);
    const next = isSame ? device.signInAgain(this.#newDeviceId(user)) : await this.#newDevice(user);
    if (isSame) {
      user.devices.push(next);
      if (user.recovery?.knownBy.delete(device)) user.recovery.knownBy.add(next);
      await next.start();
    }
    await next.until(() => !this.#server.vaults.get(user.user)?.has('rotate') && !isRotating(next));
    this.#recordRotation(user, next, stolen);
  }

  /** Call this after `by` has rotated the keys. Each removed device is paired with the attacker's copy. */
  #recordRotation(
    user: SimulatedUser,
    by: E2eeDevice,
    removed: readonly (readonly [E2eeDevice, E2eeDevice])[],
  ): void {
    const { recovery } = user;
    for (const [device, copy] of removed) {
      if (recovery?.knownBy.delete(device)) recovery.seenBy.push(copy.clone());
      this.#lockOut([copy]);
    }
    if (recovery === undefined) return;
    // A key that only removed devices knew could have been planted by one of them.
    const survives = recovery.knownBy.size > 0;
    this.#outcome[survives ? 'survived' : 'invalidated']++;
    if (!survives) {
      this.#lockOut(recovery.seenBy, recovery.code);
      delete user.recovery;
      user.isKeyInvalid = true;
    }
    this.#verifyRecoveryState(user, by);
  }

  /** From now on, these copies must decrypt nothing, even with the code. */
  #lockOut(copies: readonly E2eeDevice[], code?: string): void {
    const closed = [...this.#server.logs.values()].map(({ id, rows }) => {
      return { id, from: rows.length + 1, end: Infinity, isMembers: false };
    });
    for (const device of copies) this.#intruders.push({ device, closed, code });
  }

  #verifyRecoveryState({ recovery, isKeyInvalid }: SimulatedUser, device: E2eeDevice): void {
    const { hasRecovery, recoveryProblem } = device.e2ee.state.get();
    const expected = isKeyInvalid ? 'invalidated' : undefined;
    if (hasRecovery !== (recovery !== undefined) || recoveryProblem !== expected)
      this.#outcome.faults.push(
        `${device.parts.deviceId} reports hasRecovery ${hasRecovery} and ${recoveryProblem}`,
      );
  }

  async #verify(): Promise<SimulationResult> {
    const { faults } = this.#outcome;
    for (const { devices } of this.#users)
      for (const device of devices) {
        device.isLossy = false;
        device.awayUntil = 0;
        device.port.online();
      }
    // This takes longer than the rest of a run.
    if (this.#size.seed % 4 === 1) await this.#verifyForwardSecrecy();
    for (const user of this.#users) {
      for (const device of user.devices) {
        await checkKeys(device);
        this.#verifyRecoveryState(user, device);
      }
      // The loop below then checks that the key recovered everything.
      if (user.recovery !== undefined) (await this.#newDevice(user, 'recovery')).isLossy = false;
    }
    for (const { device, code } of this.#intruders)
      if (code !== undefined) await device.recoverFromHistory(code);
    for (const user of this.#users)
      for (const device of user.devices)
        for (const log of this.#server.logs.values())
          if (log.members.has(user.user)) await this.#verifyReader(user, device, log);
    for (const { device, closed } of this.#intruders)
      for (const { id, from, end } of closed)
        for (const [sequence, body] of await device.read(id)) {
          const isExpected =
            sequence >= from && sequence < end && this.#texts.has(`${id} ${sequence}`);
          if (!isExpected) continue;
          if (body === undefined) this.#outcome.closed++;
          else faults.push(`${device.parts.deviceId}, removed, opens ${id} ${sequence}`);
        }
    this.#outcome.renewals = this.#server.recorded.entries.filter(
      ({ name }) => name === 'renewal',
    ).length;
    for (const { device } of this.#intruders) await device.port.stop();
    for (const { devices } of this.#users) for (const device of devices) await device.port.stop();
    return this.#outcome;
  }

  /** Skips the exceptions in the manual: shared secrets, chats that a user has left, and postponed renewals. */
  async #verifyForwardSecrecy(): Promise<void> {
    const { logs, recorded } = this.#server;
    const formatSecret = (id: ConversationId, { content }: Message): string =>
      `${id} ${content?.sealed?.kind} ${content?.sealed?.mlsEpoch}`;
    const needed = new Set(
      [...logs.values()].flatMap(({ id, rows }) => rows.map((row) => formatSecret(id, row))),
    );
    const expired = recorded.rows.filter((row) => !needed.has(formatSecret(row.id, row)));
    await this.#passDays(WINDOW_DAYS);
    await this.#turns.idle();
    for (const { user, devices, recovery } of this.#users) {
      if (recovery?.knownBy.size === 0) continue;
      for (const id of new Set(expired.map((row) => row.id)))
        for (const device of logs.get(id)?.members.has(user) ? devices : []) {
          const opened = await decryptRecording(device, id);
          const rows = expired.filter((row) => row.id === id).map(({ sequence }) => sequence);
          const exposed = rows.filter((sequence) => opened.has(sequence));
          const where = `${device.parts.deviceId} opens expired ${id}`;
          this.#outcome.forgotten += rows.length - exposed.length;
          this.#outcome.faults.push(...exposed.map((sequence) => `${where} ${sequence}`));
        }
    }
  }

  async #verifyReader(user: SimulatedUser, device: E2eeDevice, log: Log): Promise<void> {
    const from = Math.max(log.members.get(user.user) ?? 0, user.readsFrom.get(log.id) ?? 0);
    for (const [sequence, body] of await device.read(log.id)) {
      const text = this.#texts.get(`${log.id} ${sequence}`);
      if (text === undefined || sequence < from) continue;
      const where = `${device.parts.deviceId} of ${log.id} ${sequence} of ${log.rows.length}`;
      if (body?.message?.text?.body === text) this.#outcome.opened++;
      else this.#outcome.faults.push(`${where} is closed`);
    }
  }

  #device(person: SimulatedUser): E2eeDevice {
    const { user, devices } = person;
    const peers = this.#users.map((each) => each.user);
    const deviceId = this.#newDeviceId(person);
    const parts = {
      server: this.#server,
      user,
      deviceId,
      peers,
      random: this.#random,
      turns: this.#turns,
    };
    const device = new E2eeDevice(parts);
    devices.push(device);
    return device;
  }

  #newDeviceId({ user }: SimulatedUser): string {
    return `dev_${user.slice(-1)}_${++this.#count}`;
  }

  /** Picks a connected device if there is one. */
  #pickDevice({ devices }: SimulatedUser): E2eeDevice {
    const present = devices.filter(({ awayUntil }) => awayUntil <= this.#steps);
    return this.#random.pick(present.length > 0 ? present : devices);
  }

  #anybody(): SimulatedUser {
    return this.#random.pick(this.#users);
  }

  #listConversations({ user }: SimulatedUser): ConversationId[] {
    const groups = this.#groups.filter(({ members }) => members.has(user)).map(({ id }) => id);
    return [...groups, ...this.#users.map((each) => directConversationId(user, each.user))];
  }
}

/** Waits for a complete check of the vault, which `approve` runs before it rejects an unknown code. */
async function checkKeys(device: E2eeDevice): Promise<void> {
  await device
    .retry(() => device.e2ee.approve(device.e2ee.newLinkCode()))
    .catch((error: unknown) => {
      if (getReason(error) !== 'BAD_FIELD') throw error;
    });
}

function isRotating({ storage }: E2eeDevice): boolean {
  const { recovery, isChanging } = (storage.get('e2ee/account')?.value ??
    {}) as Partial<DeviceRecord>;
  const owesCommits = [...storage.values()].some(({ key }) => key[1] === 'renew');
  return recovery?.exposed !== undefined || isChanging === true || owesCommits;
}

async function restartDevice(device: E2eeDevice): Promise<void> {
  device.restart();
  await device.start();
}

function createUserId(number: number): UserId {
  return encodeId(
    'usr',
    Uint8Array.from({ length: 16 }, (_, i) => (i === 15 ? number : 1)),
  );
}
