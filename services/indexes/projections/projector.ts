/**
 * Copies conversations into tables by consuming the journals (platform/journal). Each journal lists the conversations
 * that changed after a given position, and the projector then reads their current state. This means that it never sees
 * individual edits, deletions or departures, only their results, which makes copying idempotent. The positions are
 * stored in the database alongside the rows they describe, and only one server owns them at a time.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import { encodeUuid, type UserId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type {
  Consumer,
  PositionStore,
  ShardChanges,
  ShardPosition,
  ShardFailures,
} from '../../../platform/journal/contract.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import { type UserProfile, PROJECTION_JOB } from './contract.ts';
import { toProjectedRows } from './projected-rows.ts';
import type { Generations, ProjectedTables } from './projected-tables.ts';
import type { BrokerJournal } from '../../../platform/broker-client/broker-queries.ts';
import { LeaseLostError } from '../../../platform/jobs/lease.ts';

interface ProjectorOptions {
  readonly tables: ProjectedTables;
  readonly journal: BrokerJournal;
  /** Decrypts the names of up to 200 users. */
  readonly getProfiles: (users: readonly UserId[]) => Promise<readonly UserProfile[]>;
  readonly shards: ShardCount;
  readonly isCutOff?: () => boolean;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The poll interval while the journals do not have any new entries. */
const POLL_MS = 1000;
/** The number of conversations to read and write at a time. Each one can take up to half a megabyte. */
const CONVERSATIONS_AT_ONCE = 32;
const NAMES_AT_ONCE = 200;
const NOTHING_REACHED = { through: 0, changesThrough: 0 };

export class Projector implements Consumer, PositionStore {
  readonly begins = 'all';
  readonly #options: ProjectorOptions;
  readonly #follower: JournalFollower;
  #generations: Generations | undefined;
  #progress = new Map<number, ShardPosition>();
  /** Everything committed before this time is in the tables. */
  #completeTimeMs: number | undefined;
  /** The generation whose epoch has ended. */
  #staleGeneration = 0;

  constructor(options: ProjectorOptions) {
    this.#options = options;
    this.#follower = new JournalFollower({
      ...options,
      ...PROJECTION_JOB,
      positions: this,
      consumer: this,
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
    return this.#options.tables.prepare();
  }

  /** Acquiring the lease also reports whether a rebuild has been requested. */
  async acquire(): Promise<readonly (ShardPosition | number)[]> {
    const { tables, shards } = this.#options;
    const before = this.#generations;
    this.#generations = undefined;
    // The lease expires, and a node that reaches the shards takes over.
    if (this.#options.isCutOff?.() === true) return [];
    const held = await tables.hold(this.#completeTimeMs);
    this.#completeTimeMs = undefined;
    if (held === undefined) return [];
    if (before?.current !== held.current || before.building !== held.building) {
      await tables.open(held);
      const progress = await tables.progress(getWriteGeneration(held));
      this.#progress = new Map(progress.map((one) => [one.shard, one]));
    }
    this.#generations = held;
    // A shard that a split has added has no position. Its scan copies only the rows that the tables lack.
    return Array.from(
      { length: countShards(shards) },
      (_, shard) => this.#progress.get(shard) ?? shard,
    );
  }

  async save(positions: readonly ShardPosition[]): Promise<void> {
    const generation = this.#requireGeneration();
    for (const position of positions) {
      await this.#options.tables.putProgress(generation, position);
      this.#progress.set(position.shard, position);
    }
  }

  release(): Promise<void> {
    return this.#options.tables.release();
  }

  // ---- the consumer

  async process(changes: readonly ShardChanges[]): Promise<ShardFailures> {
    const generation = this.#requireGeneration();
    const failed = new Map<number, string>();
    for (const { shard, conversations } of changes)
      try {
        await this.#copy(generation, conversations);
      } catch (thrown) {
        if (thrown instanceof LeaseLostError || isDatabaseError(thrown)) throw thrown;
        failed.set(shard, toParleyError(thrown).message);
      }
    return failed;
  }

  async onRoundEnd(isComplete: boolean, beganMs: number): Promise<number> {
    const { building } = this.#generations ?? {};
    if (this.#generations !== undefined && !(await this.#syncNames())) return 0;
    if (!isComplete || this.#follower.shards.length < countShards(this.#options.shards))
      return POLL_MS;
    if (building !== undefined) {
      await this.#options.tables.activate(building);
      this.#generations = { current: building, building: undefined };
    }
    this.#completeTimeMs = beganMs;
    return POLL_MS;
  }

  /** Returns true once all names have been copied to the tables. */
  async #syncNames(): Promise<boolean> {
    const { tables, getProfiles } = this.#options;
    const users = await tables.unnamed(NAMES_AT_ONCE);
    if (users.length > 0) await tables.putNames(await getProfiles(users));
    return users.length < NAMES_AT_ONCE;
  }

  /** Data that was already copied may no longer be in the log, so rebuild everything. A single rebuild covers all shards. */
  async onEpochChange(): Promise<void> {
    const generation = this.#requireGeneration();
    if (generation === this.#staleGeneration) return;
    this.#staleGeneration = generation;
    await this.#options.tables.rebuild(true);
  }

  #requireGeneration(): number {
    if (this.#generations === undefined)
      throw new LeaseLostError('another server is updating the projection tables');
    return getWriteGeneration(this.#generations);
  }

  async #copy(generation: number, conversations: readonly Uint8Array[]): Promise<void> {
    const { tables, journal } = this.#options;
    for (let at = 0; at < conversations.length; at += CONVERSATIONS_AT_ONCE) {
      let left = conversations.slice(at, at + CONVERSATIONS_AT_ONCE);
      while (left.length > 0 && !this.#follower.isStopped) {
        const reached = await tables.getCopyPositions(generation, left);
        const requests = left.map(async (raw) => ({
          raw,
          answer: await journal.readState(raw, reached.get(encodeUuid(raw)) ?? NOTHING_REACHED),
        }));
        const responses = await Promise.all(requests);
        await tables.put(
          generation,
          toProjectedRows(responses.flatMap(({ answer }) => answer ?? [])),
        );
        this.#follower.recordProgress();
        left = responses.filter(({ answer }) => answer?.hasMore === true).map(({ raw }) => raw);
      }
    }
  }
}

function getWriteGeneration({ current, building }: Generations): number {
  return building ?? current;
}

function isDatabaseError(thrown: unknown): boolean {
  return ['BACKEND_UNAVAILABLE', 'INVARIANT'].includes(toParleyError(thrown).reason);
}
