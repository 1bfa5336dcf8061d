/**
 * Copies conversations into tables by consuming the journals (services/consumers). Each journal lists the conversations
 * that changed after a position, and the projector then reads their current state. The projector therefore sees only
 * the resulting state of an edit, a deletion or a member leaving, which makes copying idempotent. The positions are
 * stored in the database alongside the rows they describe, and only one server owns them at a time.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { encodeUuid, type UserId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import {
  NotHeld,
  type Consumer,
  type Positions,
  type ShardChanges,
  type ShardPosition,
} from '../consumers/contract.ts';
import { JournalFollower } from '../consumers/journal-follower.ts';
import type { NamedUser } from './contract.ts';
import { rowsOf } from './projected-rows.ts';
import type { Held, ProjectedTables } from './projected-tables.ts';
import type { BrokerJournal } from '../consumers/broker-queries.ts';

interface ProjectorParts {
  readonly tables: ProjectedTables;
  readonly journal: BrokerJournal;
  /** Decrypts the names of up to 200 users. */
  readonly names: (users: readonly UserId[]) => Promise<readonly NamedUser[]>;
  readonly shards: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The poll interval when the journals have no new entries. */
const LOOK_MS = 1000;
/** The number of conversations read and written at a time. Each may use half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;
const NAMES_AT_ONCE = 200;
const NOTHING_REACHED = { through: 0, changesThrough: 0 };

export class Projector implements Consumer, Positions {
  readonly begins = 'all';
  readonly #parts: ProjectorParts;
  readonly #follower: JournalFollower;
  #held: Held | undefined;
  #progress = new Map<number, ShardPosition>();
  /** Everything committed before this time is in the tables. */
  #completeTimeMs: number | undefined;
  /** The generation whose epoch has ended. */
  #voidGeneration = 0;

  constructor(parts: ProjectorParts) {
    const { journal, clock, timers, log } = parts;
    this.#parts = parts;
    this.#follower = new JournalFollower({
      name: 'updating the PostgreSQL projection tables',
      journal,
      positions: this,
      consumer: this,
      clock,
      timers,
      log,
    });
  }

  start(): void {
    this.#follower.start();
  }

  stop(): Promise<void> {
    return this.#follower.stop();
  }

  // ---- positions

  prepare(): Promise<void> {
    return this.#parts.tables.prepare();
  }

  /** Acquiring the lease also reports whether a rebuild has been requested. */
  async hold(): Promise<readonly (ShardPosition | number)[]> {
    const { tables, shards } = this.#parts;
    const before = this.#held;
    this.#held = undefined;
    const held = await tables.hold(this.#completeTimeMs);
    this.#completeTimeMs = undefined;
    if (held === undefined) return [];
    if (before?.current !== held.current || before.building !== held.building) {
      await tables.open(held);
      const progress = await tables.progress(generationOf(held));
      this.#progress = new Map(progress.map((one) => [one.shard, one]));
    }
    this.#held = held;
    return Array.from({ length: shards }, (_, shard) => this.#progress.get(shard) ?? shard);
  }

  async save(positions: readonly ShardPosition[]): Promise<void> {
    const generation = this.#generation();
    for (const position of positions) {
      await this.#parts.tables.putProgress(generation, position);
      this.#progress.set(position.shard, position);
    }
  }

  release(): Promise<void> {
    return this.#parts.tables.release();
  }

  // ---- the consumer

  async take(changes: readonly ShardChanges[]): Promise<ReadonlySet<number>> {
    const generation = this.#generation();
    const failed = new Set<number>();
    for (const { shard, conversations } of changes)
      try {
        await this.#copy(generation, conversations);
      } catch (thrown) {
        if (thrown instanceof NotHeld || isOfDatabase(thrown)) throw thrown;
        failed.add(shard);
      }
    return failed;
  }

  async rested(isComplete: boolean, beganMs: number): Promise<number> {
    const { building } = this.#held ?? {};
    if (this.#held !== undefined && !(await this.#name())) return 0;
    if (!isComplete) return LOOK_MS;
    if (building !== undefined) {
      await this.#parts.tables.show(building);
      this.#held = { current: building, building: undefined };
    }
    this.#completeTimeMs = beganMs;
    return LOOK_MS;
  }

  /** Returns true if the tables contain all names. */
  async #name(): Promise<boolean> {
    const { tables, names } = this.#parts;
    const users = await tables.unnamed(NAMES_AT_ONCE);
    if (users.length > 0) await tables.putNames(await names(users));
    return users.length < NAMES_AT_ONCE;
  }

  /** Data that was already copied may no longer be in the log, so rebuild everything, once for all shards. */
  async isVoid(): Promise<void> {
    const generation = this.#generation();
    if (generation === this.#voidGeneration) return;
    this.#voidGeneration = generation;
    await this.#parts.tables.rebuild(true);
  }

  #generation(): number {
    if (this.#held === undefined)
      throw new NotHeld('another server is updating the projection tables');
    return generationOf(this.#held);
  }

  async #copy(generation: number, conversations: readonly Uint8Array[]): Promise<void> {
    const { tables, journal } = this.#parts;
    for (let at = 0; at < conversations.length; at += CONVERSATIONS_AT_ONCE) {
      let left = conversations.slice(at, at + CONVERSATIONS_AT_ONCE);
      while (left.length > 0 && !this.#follower.isStopped) {
        const reached = await tables.reached(generation, left);
        const asked = left.map(async (raw) => ({
          raw,
          answer: await journal.standing(raw, reached.get(encodeUuid(raw)) ?? NOTHING_REACHED),
        }));
        const told = await Promise.all(asked);
        await tables.put(generation, rowsOf(told.flatMap(({ answer }) => answer ?? [])));
        left = told.filter(({ answer }) => answer?.hasMore === true).map(({ raw }) => raw);
      }
    }
  }
}

function generationOf({ current, building }: Held): number {
  return building ?? current;
}

function isOfDatabase(thrown: unknown): boolean {
  return ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(toParleyError(thrown).reason);
}
