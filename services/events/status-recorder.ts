/**
 * Records presence changes as long as at least one group follows the presence topic. One server at a time polls the
 * leaders of the users' shards for changes, and records each user at most once per minute.
 */
import { untilRoundMs, type Clock, type Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/observe.ts';
import type { Positions } from '../consumers/contract.ts';
import { Turns } from '../consumers/turns.ts';
import type { EventTables, PersonStatus } from './event-tables.ts';
import { STATUSES } from './recorded-source.ts';

/** The leaders of all users' shards, which track presence. */
export interface StatusBoard {
  /**
   * Returns the users whose status has changed since the last call. `isAnew` means that a leader could not resume from
   * that point and returned what it still knows, so other users may have gone offline unnoticed.
   */
  changes(): Promise<{ readonly isAnew: boolean; readonly people: readonly PersonStatus[] }>;
  /** Takes user UUIDs and returns the ones that are online. */
  here(users: readonly string[]): Promise<ReadonlySet<string>>;
}

interface StatusRecorderParts {
  readonly tables: Pick<EventTables, 'isFollowed' | 'recordStatuses' | 'toldHere' | 'dropOld'>;
  /** There is a single shard, and the server that holds its lease does the recording. */
  readonly lease: Pick<Positions, 'prepare' | 'hold' | 'release'>;
  readonly board: StatusBoard;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface Pending extends PersonStatus {
  /** Based on the monotonic clock. */
  readonly dueMs: number;
}

const ROUND_MS = 2_000;
const PEOPLE_AT_ONCE = 1_000;
const PENDING_MAX = 500_000;
const AGAIN_MS = 60_000;
/** After this long, the gateways have reported all online users to a new leader. */
const SETTLED_MS = 70_000;
const DROP_MS = 3_600_000;
const NOBODY = '00000000-0000-0000-0000-000000000000';

export class StatusRecorder {
  readonly #parts: StatusRecorderParts;
  readonly #turns: Turns;
  readonly #pending = new Map<string, Pending>();
  #isPrepared = false;
  #isRecording = false;
  /** When to check for users who went offline while recording was interrupted. Infinity if nothing was missed. */
  #compareMs = Infinity;
  #dropMs = 0;

  constructor(parts: StatusRecorderParts) {
    const { timers, log } = parts;
    this.#parts = parts;
    this.#turns = new Turns({ name: 'publishing status events', max: 1, timers, log });
  }

  start(): void {
    this.#turns.repeat(async () => {
      await this.round();
      return untilRoundMs(this.#parts.clock, ROUND_MS);
    });
  }

  async stop(): Promise<void> {
    await this.#turns.stop();
    if (this.#isRecording) await this.#parts.lease.release().catch(() => undefined);
  }

  async round(): Promise<void> {
    const { tables, clock, board } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#dropMs) {
      await tables.dropOld();
      this.#dropMs = nowMs + DROP_MS;
    }
    const wasRecording = this.#isRecording;
    this.#isRecording = (await tables.isFollowed(STATUSES)) && (await this.#holds());
    if (!this.#isRecording) return this.#pending.clear();
    const { isAnew, people } = await board.changes();
    if (isAnew || !wasRecording) this.#compareMs = nowMs + SETTLED_MS;
    for (const person of people) this.#expect(person, nowMs);
    if (nowMs >= this.#compareMs) await this.#compare(nowMs);
    await this.#record(nowMs);
  }

  async #holds(): Promise<boolean> {
    const { lease } = this.#parts;
    if (!this.#isPrepared) await lease.prepare();
    this.#isPrepared = true;
    return (await lease.hold()).length > 0;
  }

  #expect(person: PersonStatus, dueMs: number): void {
    if (this.#pending.size >= PENDING_MAX) return;
    const known = this.#pending.get(person.user);
    this.#pending.set(person.user, { ...person, dueMs: known?.dueMs ?? dueMs });
  }

  async #record(nowMs: number): Promise<void> {
    const due = [...this.#pending.values()].filter(({ dueMs }) => dueMs <= nowMs);
    for (let at = 0; at < due.length; at += PEOPLE_AT_ONCE) {
      const some = due.slice(at, at + PEOPLE_AT_ONCE);
      const given = some.map(({ user, status, timeMs }) => ({ user, status, timeMs }));
      const waiting = new Set(await this.#parts.tables.recordStatuses(given));
      for (const person of some)
        if (waiting.has(person.user))
          this.#pending.set(person.user, { ...person, dueMs: nowMs + AGAIN_MS });
        else this.#pending.delete(person.user);
    }
  }

  /** Finds users who were recorded as online but have gone offline unnoticed. */
  async #compare(nowMs: number): Promise<void> {
    const { tables, board, clock } = this.#parts;
    for (let after = NOBODY; ; ) {
      const users = await tables.toldHere(after, PEOPLE_AT_ONCE);
      const here = users.length === 0 ? new Set<string>() : await board.here(users);
      for (const user of users)
        if (!here.has(user) && !this.#pending.has(user))
          this.#expect({ user, status: 'offline', timeMs: clock.nowMs() }, nowMs);
      after = users.at(-1) ?? after;
      if (users.length < PEOPLE_AT_ONCE) break;
    }
    this.#compareMs = Infinity;
  }
}
