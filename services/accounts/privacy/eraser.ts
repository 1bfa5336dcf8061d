/**
 * Erases accounts in a series of idempotent steps. If a server is killed, the next server to poll resumes the erasure.
 * The user appears as deleted to everyone from the start (services/accounts/identity/erasure/account-eraser.ts).
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { UserId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { AuditLog } from '../audit/contract.ts';
import { type Checkpoint, QueueJob } from '../../../platform/jobs/queue-job.ts';
import {
  isOnlyNameLeft,
  TRACES_AGAIN_MS,
  type ErasedPart,
  type ErasureClaim,
  type ErasureRow,
  type ErasureStore,
} from '../identity/erasure/erasure-store.ts';
import type { HoldStore } from '../identity/erasure/hold-store.ts';
import { ERASURE_JOB, type UserConversations } from './contract.ts';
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

const AGAIN_MS = 10_000;
const HELD_MS = 60_000;
/**
 * Erasures that finish close together share one table rewrite. This is the length of that window, as a fraction of an
 * erasure's total duration.
 */
const GATHERED_PART = 1 / 28;

export class Eraser extends QueueJob<ErasureClaim> {
  readonly #options: EraserOptions;

  constructor(options: EraserOptions) {
    super({
      ...options,
      ...ERASURE_JOB,
      concurrency: 1,
      getQueue: () => options.prepare().then(() => options.store.queue),
      work: (claim, checkpoint) =>
        this.#erase(new ClaimedErasure(claim, checkpoint, options.clock)),
    });
    this.#options = options;
  }

  async #erase(step: ClaimedErasure): Promise<void> {
    try {
      await this.#runStage(step);
    } catch (thrown) {
      await step.save({}, step.row.stage === 'traces' ? TRACES_AGAIN_MS : AGAIN_MS);
      throw thrown;
    }
  }

  async #runStage(step: ClaimedErasure): Promise<void> {
    const { store, clock, chats, audit } = this.#options;
    const { userId, stage, askTimeMs: requestTimeMs, endTimeMs } = step.row;
    // Check for holds again, because a hold can be placed at any time, and exporting held data requires the list of
    // conversations that the `rest` stage deletes.
    if ((stage === 'account' || stage === 'rest') && (await this.#isHeld(userId)))
      return step.save({}, HELD_MS);
    if (stage === 'chats') {
      await this.#options.redactWebhooks(userId);
      if (await this.#leaveConversations(step))
        await step.save({ stage: 'account', walked: '' }, 0);
    } else if (stage === 'account') {
      await this.#eraseAccount(step);
    } else if (stage === 'rest') {
      // Someone who still had the user's name on screen may have added them to a conversation in the meantime.
      if (!(await this.#leaveConversations(step))) return;
      await chats.deleteDirectory(userId);
      await this.#options.eraseReferences(userId);
      await store.eraseRemainder(userId);
      step.add('ended sessions, user name, list of conversations', 1);
      const delayMs = Math.ceil((endTimeMs - requestTimeMs) * GATHERED_PART);
      await step.save({ stage: 'traces' }, delayMs);
    } else {
      const onProgress = (): void => {
        try {
          step.checkpoint();
        } catch {
          // The rewrite is safe without the lease. If it stopped here, one slow table would restart it forever.
        }
      };
      for (const ended of await store.purgeTraces(clock.nowMs(), onProgress))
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
    if (keepsName) await step.save({}, HELD_MS);
    else await step.save({ stage: 'rest' }, Math.max(endTimeMs - clock.nowMs(), 0));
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
    // An interrupted attempt may have deleted messages after it last saved their count.
    const counted = step.row.parts.find(({ what }) => what === 'messages');
    const deletedSinceMs = counted === undefined ? step.row.askTimeMs : counted.timeMs + 1;
    let isPostponed = false;
    for (const conversation of await chats.list(userId)) {
      if (this.isStopped) {
        await step.save({}, 0);
        return false;
      }
      if (!isAgain && conversation <= walked) continue;
      try {
        if (
          step.row.isSpammer === true &&
          (await this.#options.deleteIfCreated(userId, conversation))
        )
          step.add('channels and groups', 1);
        const { messages, isLeft } = await chats.leave(
          userId,
          conversation,
          deletes ? { deletedSinceMs } : undefined,
          step.checkpoint,
        );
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
  readonly #claim: ErasureClaim;
  readonly checkpoint: Checkpoint;
  readonly #clock: Clock;
  row: ErasureRow;

  constructor(claim: ErasureClaim, checkpoint: Checkpoint, clock: Clock) {
    this.row = claim.row;
    this.#claim = claim;
    this.checkpoint = checkpoint;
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

  /** Saves progress. This worker keeps its claim on the erasure unless `delayMs` is given. */
  async save(change: Partial<ErasureRow>, delayMs?: number): Promise<void> {
    const row = { ...this.row, ...change };
    await this.#claim.save(row, delayMs);
    this.row = row;
    if (delayMs === undefined) this.checkpoint();
  }
}
