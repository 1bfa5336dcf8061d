/** Batches and briefly caches the user lookups of Publish streams and typing updates, which would otherwise cost a query each. */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Application } from '../../accounts/applications/contract.ts';
import type { ResolvedUser } from './contract.ts';
import type { UserDirectory } from './user-directory.ts';

export interface SenderCacheOptions {
  readonly users: UserDirectory;
  readonly clock: Clock;
  readonly timers: Timers;
}

interface Entry {
  /** A change replaces this object, and so invalidates the entry. */
  readonly application: Application;
  readonly user: ResolvedUser;
  readonly untilMs: number;
}

interface Batch {
  readonly references: string[];
  readonly results: Promise<readonly (ResolvedUser | ParleyError)[]>;
}

const ENTRIES_MAX = 20_000;
const BATCH_MAX = 1_000;
/** A deleted user's reference can be given to a new user. */
const LIFE_MS = 2_000;

export class SenderCache {
  readonly #options: SenderCacheOptions;
  readonly #entries = new BoundedMap<string, Entry>(ENTRIES_MAX);
  readonly #batches = new Map<Application, Batch>();

  constructor(options: SenderCacheOptions) {
    this.#options = options;
  }

  async resolve(application: Application, reference: string): Promise<ResolvedUser> {
    const key = `${application.id} ${reference}`;
    const nowMs = this.#options.clock.monotonicMs();
    const entry = this.#entries.get(key);
    if (entry?.application === application && nowMs < entry.untilMs) return entry.user;
    const { references, results } = this.#getBatch(application);
    const index = references.push(reference) - 1;
    const user = (await results)[index];
    invariant(user !== undefined, 'sender-cache.one-for-one');
    if (user instanceof ParleyError) throw user;
    this.#entries.set(key, { application, user, untilMs: nowMs + LIFE_MS });
    return user;
  }

  #getBatch(application: Application): Batch {
    const open = this.#batches.get(application);
    if (open !== undefined && open.references.length < BATCH_MAX) return open;
    const { users, timers } = this.#options;
    const references: string[] = [];
    const results: Batch['results'] = new Promise((resolve) => {
      timers.after(0, () => {
        this.#batches.delete(application);
        resolve(users.resolveForSend(references, application));
      });
    });
    this.#batches.set(application, { references, results });
    return { references, results };
  }
}
