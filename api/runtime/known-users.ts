/**
 * Checks that users exist, for sends and group changes. Users that are found are cached, and lookups from the same
 * event loop iteration are batched. Misses are never cached, so a new user is found immediately. Limitation: a deleted user
 * is still reported as existing until this process exits or evicts the user from the cache.
 */
import { hex } from '../../core/bytes.ts';
import type { Timers } from '../../core/clock.ts';
import { ParleyError, toParleyError, retryError } from '../../core/errors.ts';
import { IdMap } from '../../core/collections/id-map.ts';
import type { IdentityPort } from '../routines/ports.ts';

type LookupCallback = (outcome: readonly Uint8Array[] | ParleyError) => void;

interface Lookup {
  readonly users: readonly Uint8Array[];
  readonly done: LookupCallback;
}

const REMEMBERED_MAX = 200_000;
const DEADLINE_MS = 1000;
const BATCH_MAX = 500;
const QUESTIONS_MAX = 10_000;

export class KnownUsers {
  readonly #identity: Pick<IdentityPort, 'findUnknownUsers'>;
  readonly #timers: Timers;
  readonly #known = new IdMap<true>();
  #pending: Lookup[] = [];
  #inFlight = false;

  constructor(identity: Pick<IdentityPort, 'findUnknownUsers'>, timers: Timers) {
    this.#identity = identity;
    this.#timers = timers;
  }

  add(user: Uint8Array): void {
    if (this.#known.size >= REMEMBERED_MAX) this.#known.clear();
    this.#known.set(user, true);
  }

  has(user: Uint8Array): boolean {
    return this.#known.has(user);
  }

  remove(user: Uint8Array): void {
    this.#known.delete(user);
  }

  /** Calls back with the users that do not exist. Calls back synchronously if all of them are cached. */
  unknown(users: readonly Uint8Array[], done: LookupCallback): void {
    const open = users.filter((user) => !this.#known.has(user));
    if (open.length === 0) return done([]);
    if (this.#pending.length >= QUESTIONS_MAX)
      return done(retryError('OVERLOADED', 'too many user lookups are queued'));
    this.#pending.push({ users: open, done });
    if (this.#inFlight) return;
    this.#inFlight = true;
    this.#timers.soon(() => this.#runBatch());
  }

  /**
   * Like `unknown`, but fails early if the database does not respond. When a region is lost, its clients arrive at
   * gateways that have not cached their peers, and their sends must not wait for the database to fail over.
   */
  findUnknownWithDeadline(users: readonly Uint8Array[], done: LookupCallback): void {
    if (users.every((user) => this.#known.has(user))) return done([]);
    let isLate = false;
    const timer = this.#timers.after(DEADLINE_MS, () => {
      isLate = true;
      done(new ParleyError('DEADLINE', 'the accounts database did not respond in time'));
    });
    this.unknown(users, (outcome) => {
      timer.cancel();
      if (!isLate) done(outcome);
    });
  }

  /** Runs one lookup at a time. Requests that arrive in the meantime are batched into the next lookup. */
  #runBatch(): void {
    const batch: Lookup[] = [];
    const users = new Map<string, Uint8Array>();
    while (this.#pending.length > 0 && users.size < BATCH_MAX) {
      const question = this.#pending.shift();
      if (question === undefined) break;
      batch.push(question);
      for (const user of question.users) users.set(hex(user), user);
    }
    this.#lookUp([...users.values()]).then(
      (unknown) => this.#completeBatch(batch, [...users.values()], unknown),
      (error: unknown) => {
        for (const { done } of batch) done(toParleyError(error));
        this.#scheduleNext();
      },
    );
  }

  async #lookUp(users: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    const unknown: Uint8Array[] = [];
    for (let at = 0; at < users.length; at += BATCH_MAX)
      unknown.push(...(await this.#identity.findUnknownUsers(users.slice(at, at + BATCH_MAX))));
    return unknown;
  }

  #completeBatch(
    batch: readonly Lookup[],
    users: readonly Uint8Array[],
    unknown: readonly Uint8Array[],
  ): void {
    const missing = new Set(unknown.map(hex));
    for (const user of users) if (!missing.has(hex(user))) this.add(user);
    for (const { users: wanted, done } of batch)
      done(wanted.filter((user) => missing.has(hex(user))));
    this.#scheduleNext();
  }

  #scheduleNext(): void {
    if (this.#pending.length === 0) this.#inFlight = false;
    else this.#timers.soon(() => this.#runBatch());
  }
}
