/**
 * Propagates legal holds to all shards and applies them to files. Changes are sent immediately and retried until every
 * shard has received them.
 */
import { hex } from '../../../core/bytes.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { decodeUuid, encodeId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import type { HoldStore } from '../identity/erasure/hold-store.ts';
import { type UserConversations, HOLD_JOB } from './contract.ts';
import { listHeldConversations } from './held-conversations.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { Job, type Wait } from '../../../platform/jobs/job.ts';

interface HoldManagerOptions {
  /** Opens the database if it is not open yet. */
  readonly prepare: () => Promise<void>;
  readonly store: HoldStore;
  readonly chats: Pick<UserConversations, 'list'>;
  readonly epoch: number;
  readonly shards: ShardCount;
  /** Writes the current holds to a shard's log. Returns false if the shard cannot accept them right now. */
  readonly writeHolds: (shard: number, held: Uint8Array, merges: boolean) => Promise<boolean>;
  /** Fires if this server has ever had a legal hold. */
  readonly whenUsed: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const POLL_MS = 4_000;
/**
 * How often holds are applied to files that were added since the last check. A file is never deleted this soon after it
 * was added.
 */
const FILES_MS = 60 * 60_000;

export class HoldManager extends Job {
  readonly #options: HoldManagerOptions;
  /** The holds that were last applied to files, and when. */
  #appliedHolds: string | undefined;
  #appliedMs = 0;
  #wasBehind = false;
  #isSynced = false;
  #onShardsSynced: (() => void) | undefined;
  #onSynced: (() => void) | undefined;
  readonly #shardsSynced: Promise<void>;
  readonly #firstSync: Promise<void>;

  constructor(options: HoldManagerOptions) {
    super({ ...options, ...HOLD_JOB, limitMs: Infinity, run: () => this.#runTurn() });
    this.#options = options;
    this.#shardsSynced = new Promise((resolve) => {
      this.#onShardsSynced = resolve;
    });
    this.#firstSync = new Promise((resolve) => {
      this.#onSynced = resolve;
    });
  }

  /** A successful sync is followed by two waits: the poll interval, and then the trigger. */
  async #runTurn(): Promise<Wait> {
    if (this.#isSynced) {
      this.#isSynced = false;
      return this.#options.whenUsed;
    }
    this.#isSynced = await this.sync();
    if (this.#isSynced) this.#onSynced?.();
    return POLL_MS;
  }

  /** Resolves once the holds that existed when the job started protect all shards and files. */
  waitForFirstSync(): Promise<void> {
    return this.#firstSync;
  }

  /** Resolves once they protect all shards. Files take longer if a held user's shard is unavailable. */
  waitForShards(): Promise<void> {
    return this.#shardsSynced;
  }

  /** Returns true if all shards have the current holds. */
  async sync(): Promise<boolean> {
    const { prepare, store, shards, epoch, writeHolds } = this.#options;
    const log = { shards: countShards(shards), epoch };
    await prepare();
    const { held, behind } = await store.getHeldIds(log);
    // The database may have gone back to before the same holds were applied to files.
    if (behind.length > 0 && !this.#wasBehind) this.#appliedHolds = undefined;
    if (behind.length > 0) await store.syncShards(log, writeHolds);
    const isBehind = behind.length > 0 && (await store.getHeldIds(log)).behind.length > 0;
    if (!isBehind && log.shards === countShards(shards)) this.#onShardsSynced?.();
    await this.#holdFiles(hex(held));
    if (log.shards !== countShards(shards)) return this.sync();
    this.#wasBehind = isBehind;
    return !isBehind;
  }

  async #holdFiles(held: string): Promise<void> {
    const { store, chats, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const isLate = held !== '' && nowMs - this.#appliedMs >= FILES_MS;
    if (held === this.#appliedHolds && !isLate) return;
    const holds = await store.listHolds();
    const users = holds.map(({ heldId }) => heldId).filter((id) => id.startsWith('usr_'));
    const conversations = [...(await listHeldConversations(holds, chats))].map((uuid) =>
      encodeId('cnv', decodeUuid(uuid) ?? new Uint8Array(16)),
    );
    await store.holdFiles(users, conversations);
    this.#appliedHolds = held;
    this.#appliedMs = nowMs;
  }
}
