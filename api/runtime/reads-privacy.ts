/**
 * Tracks whether users hide their read receipts (`privacy.reads`). The setting is included in each marker update, so
 * that the log knows whether to show the receipt. Results are only cached for a few seconds, because the setting can be
 * changed through another gateway. Changes made through this gateway apply immediately. While the identity service is
 * unreachable, users who are not in the cache are assumed to hide their receipts. If a marker carried a stale or
 * assumed setting that turns out to be wrong, a second marker corrects it.
 */
import { hex } from '../../core/bytes.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { commandCaller, commandKey, hideReads } from '../../core/commands/command.ts';
import { IdMap } from '../../core/collections/id-map.ts';
import { encodeMarkerCommand } from '../conversations/mark-command.ts';
import type { IdentityPort } from '../routines/ports.ts';

interface CacheEntry {
  hides: boolean;
  sinceMs: number;
  /** True from the time the entry expires until a lookup replaces it. */
  isStale: boolean;
}

interface PendingMarker {
  readonly mark: Uint8Array;
  readonly forward: (mark: Uint8Array) => void;
}

interface ReadsPrivacyOptions {
  readonly identity: Pick<IdentityPort, 'findHidingReads'>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Sends a correction to the store. */
  readonly post: (mark: Uint8Array) => void;
  /** If `receipts` is not included, read receipts are hidden for all users. */
  readonly features: readonly string[];
}

const FRESH_MS = 9_000;
/** Stale entries are refreshed together, at most this often, instead of with one query per user. */
const REFRESH_MS = 1_000;
/** Longer than a refresh takes, so that a healthy gateway repeats no lookup. */
const RETRY_MS = 2_000;
const REMEMBERED_MAX = 200_000;
const LOOKUP_BATCH_MAX = 500;
const WAITING_MAX = 10_000;
/** Beyond this limit, only the user's next marker in the conversation corrects a wrong setting. */
const UNVERIFIED_MAX = 10_000;

export class ReadsPrivacy {
  readonly #options: ReadsPrivacyOptions;
  #cache = new IdMap<CacheEntry>();
  readonly #pendingLookups = new Map<string, Uint8Array>();
  #waiting: PendingMarker[] = [];
  /** Markers that were sent with a stale or assumed setting. */
  readonly #unverified: { readonly mark: Uint8Array; readonly hides: boolean }[] = [];
  #isRetryScheduled = false;
  readonly #stale: Uint8Array[] = [];
  #refreshedMs = -Infinity;
  #isLookingUp = false;

  constructor(options: ReadsPrivacyOptions) {
    this.#options = options;
  }

  /** Forwards the marker update as soon as the user's setting is known, which is usually right away. */
  mark(mark: Uint8Array, forward: (mark: Uint8Array) => void): void {
    if (!this.#options.features.includes('receipts')) {
      hideReads(mark);
      return forward(mark);
    }
    const user = commandCaller(mark);
    const known = this.#cache.get(user);
    if (known === undefined) return this.#enqueue(user, { mark, forward });
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - known.sinceMs >= FRESH_MS) {
      known.sinceMs = nowMs;
      known.isStale = true;
      this.#scheduleRefresh(user);
    }
    this.#applySetting(mark, known);
    forward(mark);
  }

  /** Looks up the setting while a marker is held, because a stopping gateway cannot wait for it. */
  prefetch(user: Uint8Array): void {
    if (this.#cache.get(user) === undefined && this.#options.features.includes('receipts'))
      this.#scheduleLookup(user);
  }

  /** Called when the user has just changed the setting. */
  update(user: Uint8Array, hides: boolean): void {
    if (this.#cache.size >= REMEMBERED_MAX) this.#cache = new IdMap();
    this.#cache.set(user, { hides, sinceMs: this.#options.clock.monotonicMs(), isStale: false });
    this.#pendingLookups.delete(hex(user));
  }

  #applySetting(mark: Uint8Array, known: CacheEntry | undefined): void {
    const hides = known?.hides ?? true;
    if (hides) hideReads(mark);
    if (known?.isStale !== false && this.#unverified.length < UNVERIFIED_MAX)
      this.#unverified.push({ mark, hides });
  }

  #correctMarkers(): void {
    for (const sent of this.#unverified.splice(0)) {
      const user = commandCaller(sent.mark);
      const known = this.#cache.get(user);
      if (known?.isStale !== false) this.#unverified.push(sent);
      else if (known.hides !== sent.hides) {
        // Markers never move back, so this command changes only the setting.
        const correction = encodeMarkerCommand(user, commandKey(sent.mark), 0, 0);
        if (known.hides) hideReads(correction);
        this.#options.post(correction);
      }
    }
  }

  #scheduleRetry(): void {
    const [oldest] = this.#unverified;
    if (oldest === undefined || this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#options.timers.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      if (this.#unverified[0] !== oldest) return this.#scheduleRetry();
      // New markers wait behind these lookups, so each retry adds only one batch.
      for (const { mark } of this.#unverified.slice(0, LOOKUP_BATCH_MAX))
        this.#scheduleLookup(commandCaller(mark));
    });
  }

  #enqueue(user: Uint8Array, waiting: PendingMarker): void {
    if (this.#waiting.length >= WAITING_MAX) {
      this.#applySetting(waiting.mark, undefined);
      return waiting.forward(waiting.mark);
    }
    this.#waiting.push(waiting);
    this.#scheduleLookup(user);
  }

  #scheduleRefresh(user: Uint8Array): void {
    if (this.#stale.push(user.slice()) > 1) return;
    const { clock, timers } = this.#options;
    const refresh = (): void => {
      this.#refreshedMs = clock.monotonicMs();
      for (const stale of this.#stale.splice(0)) this.#scheduleLookup(stale);
    };
    const waitMs = this.#refreshedMs + REFRESH_MS - clock.monotonicMs();
    if (waitMs > 0) timers.after(waitMs, refresh);
    else refresh();
  }

  #scheduleLookup(user: Uint8Array): void {
    this.#pendingLookups.set(hex(user), user.slice());
    if (this.#isLookingUp) return;
    this.#isLookingUp = true;
    this.#options.timers.soon(() => void this.#lookUp());
  }

  /** Runs one lookup at a time. Users added in the meantime are batched into the next lookup. */
  async #lookUp(): Promise<void> {
    const users = this.#pendingLookups.values().take(LOOKUP_BATCH_MAX).toArray();
    const hiding = await this.#options.identity.findHidingReads(users).then(
      (hidden) => new Set(hidden.map(hex)),
      () => undefined,
    );
    // A user who is no longer in `#pendingLookups` has changed the setting in the meantime.
    for (const user of users)
      if (this.#pendingLookups.has(hex(user)) && hiding !== undefined)
        this.update(user, hiding.has(hex(user)));
      else this.#pendingLookups.delete(hex(user));
    this.#release();
    this.#correctMarkers();
    this.#scheduleRetry();
    this.#isLookingUp = this.#pendingLookups.size > 0;
    if (this.#isLookingUp) this.#options.timers.soon(() => void this.#lookUp());
  }

  /** Forwards any waiting marker updates for which the user's setting is now known. */
  #release(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) {
      const user = commandCaller(each.mark);
      if (this.#pendingLookups.has(hex(user))) this.#waiting.push(each);
      else {
        this.#applySetting(each.mark, this.#cache.get(user));
        each.forward(each.mark);
      }
    }
  }
}
