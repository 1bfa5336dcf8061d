/** The state of one simulation: its server, users and devices, and what each of them is expected to read. */
import type { Body, ConversationId, UserId } from '../../src/protocol/contract.ts';
import { getReason } from '../../src/protocol/errors.ts';
import { directConversationId, encodeId } from '../../src/protocol/ids.ts';
import { DAY_MS } from '../../src/e2ee/key-upkeep.ts';
import { E2eeDevice } from '../e2ee-device.ts';
import { findRejection, type Log } from '../e2ee-log.ts';
import { E2eeServer } from '../e2ee-server.ts';
import { createRandom, type Random } from '../random.ts';
import { SeededScheduler } from '../scheduler.ts';

export interface SimulatedUser {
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
  readsFrom: KeyBoundary;
}

/** The first row of each conversation that uses an account's new keys. */
export type KeyBoundary = Map<ConversationId, number>;

/** An attacker who has been locked out but has a copy of everything that was on the device. */
interface Intruder {
  readonly device: E2eeDevice;
  readonly closedFrom: KeyBoundary;
  /** A recovery key that the device knew, and that has since been retired or replaced. */
  readonly code?: string | undefined;
}

/** A commit that a device owes to a conversation that accepted none when the device changed the keys. */
interface OwedCommit {
  readonly id: ConversationId;
  readonly device: E2eeDevice;
  readonly boundary: KeyBoundary;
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

/** The user who takes an action, on one of their devices. */
export interface Actor {
  readonly world: World;
  readonly user: SimulatedUser;
  readonly device: E2eeDevice;
}

export type Action = readonly [weight: number, run: (actor: Actor) => unknown];

/** One in this many picks is a direct conversation. */
const DIRECT_OF = 3;

export class World {
  readonly server: E2eeServer = new E2eeServer();
  readonly random: Random;
  readonly turns: SeededScheduler;
  readonly users: SimulatedUser[] = [];
  readonly intruders: Intruder[] = [];
  /** The content of each sent row, by conversation and sequence. */
  readonly sent: Map<string, Body> = new Map();
  /** The manual lists the conversations in which forward secrecy does not protect expired messages. */
  readonly unprotected: Set<ConversationId> = new Set();
  readonly groupDms: Set<ConversationId> = new Set();
  readonly outcome: SimulationResult = {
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
  owed: OwedCommit[] = [];
  step = 0;
  /** Every account that has ever existed. */
  readonly #peers: UserId[] = [];
  #count = 0;

  constructor(seed: number) {
    this.random = createRandom(seed);
    this.turns = new SeededScheduler(createRandom(-seed));
  }

  get devices(): E2eeDevice[] {
    return this.users.flatMap(({ devices }) => devices);
  }

  nextNumber(): number {
    return ++this.#count;
  }

  async signUp(): Promise<SimulatedUser> {
    const bytes = Uint8Array.from({ length: 16 }, (_, i) => (i < 15 ? 1 : this.#peers.length + 1));
    const user: SimulatedUser = { user: encodeId('usr', bytes), devices: [], readsFrom: new Map() };
    this.#peers.push(user.user);
    this.server.devices.set(user.user, new Set());
    this.users.push(user);
    const device = await this.signIn(user);
    await device.until(() => device.isReady && this.server.isReady(user.user));
    return user;
  }

  /** Starts a device, which is locked unless it is the account's first. */
  async signIn(user: SimulatedUser): Promise<E2eeDevice> {
    const { server, random, turns } = this;
    const identity = { user: user.user, deviceId: this.newDeviceId(user), peers: this.#peers };
    const device = new E2eeDevice({ ...identity, server, random, turns });
    user.devices.push(device);
    await device.start();
    return device;
  }

  newDeviceId({ user }: SimulatedUser): string {
    return `dev_${user.slice(-1)}_${this.nextNumber()}`;
  }

  /** Picks a user, and a connected device if they have one. */
  pickActor(user: SimulatedUser = this.random.pick(this.users)): Actor {
    const present = user.devices.filter(({ awayUntil }) => awayUntil <= this.step);
    const device = this.random.pick(present.length > 0 ? present : user.devices);
    return { world: this, user, device };
  }

  /** Returns the existing conversations of which the user is a member. */
  listLogs({ user }: SimulatedUser): Log[] {
    return [...this.server.logs.values()].filter(({ members }) => members.has(user));
  }

  /** The result can be a direct conversation that does not exist yet. */
  pickConversation(user: SimulatedUser): ConversationId {
    const groups = this.listLogs(user).filter(({ kind }) => kind === 'group');
    if (groups.length > 0 && this.random.below(DIRECT_OF) > 0) return this.random.pick(groups).id;
    return directConversationId(user.user, this.random.pick(this.users).user);
  }

  /** Returns undefined if the server rightly rejects the row, for example because the sender was removed meanwhile. */
  async send(
    device: E2eeDevice,
    id: ConversationId,
    body: Body = { message: { text: { body: `${this.nextNumber()}` } } },
    expireAfterMs?: number,
  ): Promise<number | undefined> {
    const { user, deviceId } = device.parts;
    const predictRejection = (): string | undefined => {
      const log = this.server.logs.get(id);
      return log && findRejection(log, user, 'message');
    };
    const before = predictRejection();
    try {
      const sequence = await device.send(id, body, expireAfterMs);
      this.sent.set(`${id} ${sequence}`, body);
      return sequence;
    } catch (error) {
      if (![before, predictRejection()].includes(getReason(error)))
        this.outcome.faults.push(
          `${deviceId} cannot send to ${id}: ${getReason(error)} (${String(error)})`,
        );
      return undefined;
    }
  }

  /** The devices that are not away connect every day. The last day's work overlaps with the next steps. */
  async passDays(days: number): Promise<void> {
    for (let day = 0; day < days; day++) {
      await this.turns.idle();
      this.server.advance(DAY_MS);
      for (const device of this.devices) if (device.awayUntil <= this.step) device.port.online();
    }
  }
}
