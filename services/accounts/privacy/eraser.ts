/**
 * Erases accounts in a series of idempotent steps. If a server is killed, the next server to poll resumes the erasure.
 * The user appears as deleted to everyone from the start (services/accounts/identity/account-eraser.ts).
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { UserId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/observe.ts';
import type { AuditLog } from '../audit/contract.ts';
import { WorkLoops } from '../../../platform/jobs/work-loops.ts';
import {
  isOnlyNameLeft,
  type ErasedPart,
  type ErasureRow,
  type ErasureStore,
} from '../identity/erasure-store.ts';
import type { HoldStore } from '../identity/hold-store.ts';
import type { UserConversations } from './contract.ts';
import { listHeldConversations } from './held-conversations.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { isDelayedByQuarantine, quarantinedError } from '../../../core/quarantine-error.ts';

interface EraserOptions {
  /** Opens the database if it is not open yet. */
  readonly prepare: () => Promise<void>;
  readonly store: ErasureStore;
  readonly holds: Pick<HoldStore, 'listHolds'>;
  readonly chats: UserConversations;
  /** Deletes the conversation and returns true if it is a group that the user created. */
  readonly deleteIfCreated: (userId: UserId, conversation: string) => Promise<boolean>;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  /** Removes the user's data from stored webhook deliveries. */
  readonly redactWebhooks: (userId: string) => Promise<void>;
  /** Removes the user from other services' encrypted values, which SQL cannot search. */
  readonly eraseReferences: (userId: UserId) => Promise<void>;
  /** Fires when an erasure is due. */
  readonly whenDue: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The lease is long because a single conversation may have many messages. */
const LEASE_MS = 5 * 60_000;
const AGAIN_MS = 10_000;
/** Waiting for a table lock blocks other queries, so retries are infrequent. */
const TRACES_AGAIN_MS = 10 * 60_000;
const HELD_MS = 60_000;
/**
 * Erasures that finish close together share one table rewrite. This is the length of that window, as a fraction of an
 * erasure's total duration.
 */
const GATHERED_PART = 1 / 28;

export class Eraser {
  readonly #options: EraserOptions;
  readonly #loop: WorkLoops;

  constructor(options: EraserOptions) {
    this.#options = options;
    this.#loop = new WorkLoops({ ...options, name: 'erasing accounts', max: 1 });
  }

  start(): void {
    this.#loop.repeat(async () => {
      await this.#options.prepare();
      return this.#processNext();
    });
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #processNext(): Promise<number | WorkTrigger> {
    const { store, clock } = this.#options;
    const nowMs = clock.nowMs();
    const claimed = await store.claim(nowMs, nowMs + LEASE_MS);
    if (claimed === undefined) return this.#options.whenDue;
    const step = new ClaimedErasure(claimed, store, clock);
    try {
      await this.#runStage(step);
    } catch (thrown) {
      // Reschedule this erasure so that it does not block the others.
      const againMs = step.row.stage === 'traces' ? TRACES_AGAIN_MS : AGAIN_MS;
      if (!(thrown instanceof ClaimLostError)) await step.save({ dueMs: clock.nowMs() + againMs });
      throw thrown;
    }
    return 0;
  }

  async #runStage(step: ClaimedErasure): Promise<void> {
    const { store, clock, chats, audit } = this.#options;
    const { userId, stage, askTimeMs: requestTimeMs, endTimeMs } = step.row;
    const nowMs = clock.nowMs();
    // Check for holds again, because a hold can be placed at any time, and exporting held data requires the list of
    // conversations that the `rest` stage deletes.
    if ((stage === 'account' || stage === 'rest') && (await this.#isHeld(userId)))
      return step.save({ dueMs: nowMs + HELD_MS });
    if (stage === 'chats') {
      await this.#options.redactWebhooks(userId);
      if (await this.#leaveConversations(step))
        await step.save({ stage: 'account', walked: '', dueMs: clock.nowMs() });
    } else if (stage === 'account') {
      await this.#eraseAccount(step);
    } else if (stage === 'rest') {
      // Someone who still had the user's name on screen may have added them to a conversation in the meantime.
      if (!(await this.#leaveConversations(step))) return;
      await chats.deleteDirectory(userId);
      await this.#options.eraseReferences(userId);
      await store.eraseRemainder(userId);
      step.add('ended sessions, user name, list of conversations', 1);
      const dueMs = clock.nowMs() + Math.ceil((endTimeMs - requestTimeMs) * GATHERED_PART);
      await step.save({ stage: 'traces', dueMs });
    } else {
      for (const ended of await store.purgeTraces(nowMs))
        audit.enqueue({ act: 'account.erased', by: '', from: '', about: ended, outcome: 'done' });
    }
  }

  /**
   * A conversation that is on hold must still show who wrote its messages, so the name is not erased until the hold is
   * released.
   */
  async #eraseAccount(step: ClaimedErasure): Promise<void> {
    const { store, clock } = this.#options;
    const { userId, endTimeMs } = step.row;
    const keepsName = await this.#isInHeldConversation(userId);
    if (!isOnlyNameLeft(step.row)) {
      await this.#options.eraseReferences(userId);
      const parts = await store.eraseAccount(userId, { keepsName });
      for (const { what, count } of parts) step.add(what, count);
    } else if (!keepsName) {
      await store.eraseAccount(userId, { keepsName });
      step.add('name, after a legal hold', 1);
    }
    const nowMs = clock.nowMs();
    if (keepsName) await step.save({ dueMs: nowMs + HELD_MS });
    else await step.save({ stage: 'rest', dueMs: Math.max(endTimeMs, nowMs) });
  }

  async #isInHeldConversation(userId: UserId): Promise<boolean> {
    const { holds, chats } = this.#options;
    const held = await listHeldConversations(await holds.listHolds(), chats);
    return held.size > 0 && (await chats.list(userId)).some((uuid) => held.has(uuid));
  }

  /** Returns false if the server is stopping. The next server resumes from the saved position. */
  async #leaveConversations(step: ClaimedErasure): Promise<boolean> {
    const { chats } = this.#options;
    const { userId, messages: deletes, walked } = step.row;
    const isAgain = step.row.stage !== 'chats';
    let isPostponed = false;
    for (const conversation of await chats.list(userId)) {
      if (this.#loop.isStopped) {
        await step.save({ dueMs: this.#options.clock.nowMs() });
        return false;
      }
      if (!isAgain && conversation <= walked) continue;
      try {
        if (
          step.row.isSpammer === true &&
          (await this.#options.deleteIfCreated(userId, conversation))
        )
          step.add('channels and groups', 1);
        const { messages, isLeft } = await chats.leave(userId, conversation, deletes);
        step.add('messages', messages);
        step.add('conversations left', isLeft ? 1 : 0);
      } catch (error) {
        // The user leaves the other conversations now, and the erasure stays pending until the release.
        if (!isDelayedByQuarantine(error)) throw error;
        isPostponed = true;
      }
      await step.save(isAgain || isPostponed ? {} : { walked: conversation });
    }
    if (isPostponed) throw quarantinedError('conversation');
    return true;
  }

  async #isHeld(userId: string): Promise<boolean> {
    return (await this.#options.holds.listHolds()).some(({ heldId }) => heldId === userId);
  }
}

/** An erasure claimed by this worker, and its progress. */
class ClaimedErasure {
  readonly #store: ErasureStore;
  readonly #clock: Clock;
  #claimedMs: number;
  row: ErasureRow;

  constructor(row: ErasureRow, store: ErasureStore, clock: Clock) {
    this.row = row;
    this.#claimedMs = row.dueMs ?? 0;
    this.#store = store;
    this.#clock = clock;
  }

  add(what: string, count: number): void {
    if (count === 0) return;
    const parts = [...this.row.parts];
    const at = parts.findIndex((part) => part.what === what);
    const before = at < 0 ? 0 : (parts[at]?.count ?? 0);
    const part: ErasedPart = { what, count: before + count, timeMs: this.#clock.nowMs() };
    parts.splice(at < 0 ? parts.length : at, 1, part);
    this.row = { ...this.row, parts };
  }

  /** Saves progress. This worker keeps its claim on the erasure unless `change` sets a due time. */
  async save(change: Partial<ErasureRow>): Promise<void> {
    const dueMs = this.#clock.nowMs() + LEASE_MS;
    this.row = { ...this.row, dueMs, ...change };
    const isOurs = await this.#store.save(this.row, this.#claimedMs);
    if (!isOurs) throw new ClaimLostError('another node has taken over this erasure');
    this.#claimedMs = this.row.dueMs ?? 0;
  }
}

/** Thrown if this node stalled for so long that another node took over the erasure. */
class ClaimLostError extends Error {}
