/**
 * Tracks a connection's sync position. The base position comes from a resume, a listing or a check. Pushes advance the
 * position from there, unless there is a gap in the feed, which must be filled first. Invariant: a sync token only
 * covers frames that were sent before it, and tokens are not sent while the feed has a gap.
 *
 * Every five minutes, the base advances to the feeds' positions without a query. A check runs instead if the user's
 * directory has changed, or if the gateway requests one (check-policy.ts).
 *
 * An unavailable shard does not close the connection. Tokens keep the base position for that shard, and a check runs
 * again once the shard is back.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import type { ListedPosition } from '../../../api/sync/listing.ts';
import {
  affectsShard,
  allUnavailable,
  isShardFailure,
  listUnavailableShards,
  renderUnavailable,
  type Unavailable,
} from '../../../api/sync/availability.ts';
import { CHECK_INTERVAL_MS, TOKEN_INTERVAL_MS } from '../../../api/validation/limits.ts';
import type { ResumeCursor } from './catch-up-prefetch.ts';
import { alignWithPings } from './connection-deadlines.ts';
import { MembershipSync, type MembershipReport } from './membership-sync.ts';
import { resume, verify, type ResumeSink, type SyncResult } from './resume.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { ServerFrame, GatewayContext } from '../../../api/methods/contract.ts';
import type { Effect } from './contract.ts';
import {
  advancePosition,
  EMPTY_POSITION,
  encodeSyncToken,
  resizePosition,
  type SyncPosition,
} from '../../../api/sync/sync-token.ts';

interface SyncProgressOptions {
  readonly surroundings: GatewayContext;
  readonly caller: Caller;
  readonly nowMs: number;
  /** True if the client understands `unavailable` frames. Other clients take `caughtUp` to mean that nothing is missing. */
  readonly isPartialSync: boolean;
  readonly emit: (effect: Effect) => void;
  /** Whether the socket is congested, in which case rows become gaps that are reported later. */
  readonly isCongested: () => boolean;
  /** Called when the connection cannot be brought up to date. It is closed, and the client resumes elsewhere. */
  readonly fail: (error: ParleyError) => void;
}

/** How often to test whether an unavailable shard is back. The test sends no request. */
const RETRY_MS = 2000;
/** The delay doubles up to this limit while a shard has a leader but checks still fail. */
const RETRY_MS_MAX = 30_000;
/** A split resyncs each new shard separately, and every gap makes the client list its conversations again. */
const SPLIT_GAP_INTERVAL_MS = 2000;
/** Beyond this limit, a join may be delivered twice. */
const PUSHED_MAX = 128;

export class SyncProgress implements ResumeSink {
  readonly #context: GatewayContext;
  readonly #caller: Caller;
  readonly #emit: (effect: Effect) => void;
  readonly #fail: (error: ParleyError) => void;
  readonly #isCongested: () => boolean;
  readonly #startedMs: number;
  readonly #isPartialSync: boolean;
  /** Undefined until this device has either resumed or completed a full listing. */
  #base: SyncPosition | undefined;
  /** The wall clock time at which the base was set. */
  #baseMs = 0;
  /** True if the base may lack a join or departure, which the feeds' positions cannot add. */
  #needsCheck = false;
  /** The gateway's check generation when the latest check began. */
  #generation: number;
  /** True after a resume or a gap, because their directory reads do not wait for couriers. */
  #mayLackJoins = false;
  /** The conversations whose state their leader has pushed in this period, and since the last gap. */
  #pushed: BoundedMap<string, true> | undefined;
  /**
   * The conversations that are catching up, each mapped to the highest sequence number that was held back. Live rows
   * for these conversations are delayed.
   */
  #held: Map<string, number> | undefined;
  #memberships: MembershipSync | undefined;
  #isCaughtUp = false;
  #isRunning = false;
  #hasHole = false;
  /** True if a new gap appeared in the feed while an earlier one was being filled. */
  #hasNewHole = false;
  #hasWritten = false;
  #lastTokenMs = -Infinity;
  #tokenDueMs = Infinity;
  #checkDueMs: number;
  /** The part that the latest resume or check could not read. */
  #unavailable: Unavailable | undefined;
  #retryDueMs = Infinity;
  #retryDelayMs = RETRY_MS;
  #lastGapMs = -Infinity;
  #gapDueMs = Infinity;

  constructor(options: SyncProgressOptions) {
    this.#context = options.surroundings;
    this.#caller = options.caller;
    this.#emit = options.emit;
    this.#fail = options.fail;
    this.#isCongested = options.isCongested;
    this.#isPartialSync = options.isPartialSync;
    this.#startedMs = options.nowMs;
    this.#checkDueMs = alignWithPings(options.nowMs + CHECK_INTERVAL_MS, this.#context);
    this.#generation = this.#context.checks.generation;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get hasPosition(): boolean {
    return this.#base !== undefined;
  }

  get nextMs(): number {
    return Math.min(this.#tokenDueMs, this.#checkDueMs, this.#retryDueMs, this.#gapDueMs);
  }

  /** Brings a device up to date from its sync token. */
  resume(since: SyncPosition, cursors: readonly ResumeCursor[]): void {
    this.#base = since;
    this.#mayLackJoins = true;
    if (cursors.length > 0)
      this.#held = new Map(cursors.map((cursor) => [cursor.conversationId, 0]));
    this.#isRunning = true;
    this.#emit({
      is: 'run',
      isSync: true,
      routine: resume(this, this.#caller, this.#context, { since, cursors }),
      done: (outcome, nowMs) => {
        this.#isRunning = false;
        const held = this.#held;
        this.#held = undefined;
        if (outcome instanceof ParleyError && !isShardFailure(outcome)) return this.#fail(outcome);
        // The resume skipped these conversations, so the rows that were held back are never sent.
        for (const [conversationId, head] of held ?? [])
          if (head > 0)
            this.push({
              gap: {
                scope: 'conversation',
                conversationId,
                head,
                reason: 'RESYNC',
                epoch: this.#context.epoch(),
              },
            });
        this.#onResult(outcome, since, nowMs);
        if (this.#hasHole) this.#check();
      },
    });
  }

  caughtUp(nowMs: number): void {
    this.#isCaughtUp = true;
    this.#lastTokenMs = nowMs;
    this.#tokenDueMs = Infinity;
    // Some pushes may have been missed since the resume started. In that case, the token covers only what the resume
    // itself sent.
    const isWhole = !this.#hasHole && !this.#isCongested();
    this.push({ caughtUp: { syncToken: this.#buildToken(isWhole) } });
    this.#hasWritten = !isWhole;
    if (!isWhole) this.#scheduleToken();
  }

  /** Called when the device has completed a full listing over this connection. Its sync tokens are valid from then on. */
  onListed({ isFromEarlierPage = false, ...position }: ListedPosition): void {
    if (this.#base !== undefined || this.#hasHole || this.#gapDueMs !== Infinity) return;
    this.#setBase(position);
    this.#needsCheck ||= isFromEarlierPage;
    this.#scheduleToken();
  }

  /** Called when a conversation's leader pushes its state or the user's removal. */
  onConversation(conversationId: string): void {
    this.onWrite();
    if (this.#mayLackJoins) (this.#pushed ??= new BoundedMap(PUSHED_MAX)).set(conversationId, true);
  }

  /** Returns false if the client already knows of the change. */
  onMembership(report: MembershipReport): boolean {
    this.#needsCheck = true;
    if (!report.isScoped && !this.#isLate(report)) return false;
    this.#memberships ??= new MembershipSync({
      context: this.#context,
      caller: this.#caller,
      emit: this.#emit,
      onFailure: (nowMs) => this.resync(nowMs),
    });
    this.#memberships.deliver(report);
    return true;
  }

  /** Returns true if the row must wait because its conversation is catching up. */
  holdIfCatchingUp(conversationId: string, sequence: number): boolean {
    const held = this.#held?.get(conversationId);
    if (held === undefined) return this.#memberships?.hold(conversationId, sequence) === true;
    this.#held?.set(conversationId, Math.max(held, sequence));
    return true;
  }

  /** Called when sending a frame that the next token must cover. */
  onWrite(): void {
    if (this.#hasWritten) return;
    this.#hasWritten = true;
    this.#scheduleToken();
  }

  /** Called when there is a gap in the feed, which means that this connection may have missed data. */
  resync(nowMs: number): void {
    this.#needsCheck = true;
    if (this.#base === undefined) return this.#reportGap(nowMs);
    this.#mayLackJoins = true;
    this.#pushed = undefined;
    if (this.#isRunning) this.#hasNewHole = true;
    this.#hasHole = true;
    this.#check();
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#gapDueMs) this.#reportGap(nowMs);
    if (nowMs >= this.#tokenDueMs) this.writeToken(nowMs);
    if (nowMs >= this.#checkDueMs) this.#endPeriod(nowMs);
    if (nowMs >= this.#retryDueMs) this.#retry(nowMs);
    this.reportOutage();
  }

  /**
   * Runs a check if an outage has begun since the last one, so that the client learns which part is unavailable.
   * Each connection calls this on its own timer, which spreads the checks out.
   */
  reportOutage(): void {
    if (!this.#isPartialSync || this.#unavailable !== undefined) return;
    if (listUnavailableShards(this.#context).length > 0) this.#check();
  }

  writeToken(nowMs: number): void {
    if (this.#isCongested()) {
      this.#tokenDueMs = nowMs + TOKEN_INTERVAL_MS;
      return;
    }
    this.#tokenDueMs = Infinity;
    const isSafe = this.#isCaughtUp && !this.#hasHole && this.#base !== undefined;
    if (!isSafe || !this.#hasWritten) return;
    this.#hasWritten = false;
    this.#lastTokenMs = nowMs;
    this.push({ token: { syncToken: this.#buildToken(true) } });
  }

  push(frame: ServerFrame): void {
    this.#emit({ is: 'frame', frame });
  }

  heldThrough(conversationId: string): number {
    return this.#held?.get(conversationId) ?? 0;
  }

  release(conversationId: string): void {
    this.#held?.delete(conversationId);
  }

  #reportGap(nowMs: number): void {
    const { shardCount, initialShardCount } = this.#context;
    this.#gapDueMs = this.#lastGapMs + SPLIT_GAP_INTERVAL_MS;
    if (shardCount > initialShardCount && nowMs < this.#gapDueMs) return;
    this.#gapDueMs = Infinity;
    this.#lastGapMs = nowMs;
    this.push({ gap: { scope: 'all', reason: 'RESYNC', epoch: this.#context.epoch() } });
  }

  /** With a global route, a leader that has pushed a conversation once also pushes all later changes. */
  #isLate({ conversation }: MembershipReport): boolean {
    return (
      this.#mayLackJoins &&
      this.#pushed?.has(encodeId('cnv', conversation)) !== true &&
      this.#context.checks.deliversLateJoins(this.#caller.user)
    );
  }

  #endPeriod(nowMs: number): void {
    this.#checkDueMs = alignWithPings(nowMs + CHECK_INTERVAL_MS, this.#context);
    this.#pushed = undefined;
    if (this.#base === undefined || this.#isRunning) return;
    const { checks } = this.#context;
    const isAudit = checks.drawAudit();
    const isCurrent = this.#isCaughtUp && !this.#hasHole && this.#unavailable === undefined;
    const isRequested = this.#needsCheck || this.#generation !== checks.generation;
    if (isAudit || !isCurrent || isRequested || checks.isRequired(this.#caller.user))
      return this.#check(isAudit);
    if (!this.#isCongested()) this.#setBase(this.#getFeedPosition());
    this.#hasWritten = true;
    this.writeToken(nowMs);
  }

  #getBase(): SyncPosition {
    return this.#base ?? EMPTY_POSITION;
  }

  #setBase(position: SyncPosition): void {
    this.#base = position;
    this.#baseMs = this.#context.wallMs();
  }

  #check(isAudit = false): void {
    if (this.#base === undefined || this.#isRunning) return;
    const since = this.#getBase();
    this.#isRunning = true;
    this.#hasNewHole = false;
    this.#needsCheck = false;
    this.#generation = this.#context.checks.generation;
    const isTrusted = !this.#hasHole;
    this.#emit({
      is: 'run',
      isSync: true,
      routine: verify(this, this.#caller, this.#context, {
        since,
        isTrusted,
        skipped: this.#unavailable,
        sinceMs: this.#baseMs,
        isAudit,
      }),
      done: (outcome, endMs) => {
        this.#isRunning = false;
        // This check assumed that no pushes were lost, so its position may be past changes that it did not report.
        if (isTrusted && this.#hasNewHole) return this.#check();
        if (outcome instanceof ParleyError) {
          this.#needsCheck = true;
          if (isTrusted) return;
          if (!isShardFailure(outcome)) return this.#fail(outcome);
        }
        this.#hasHole = this.#hasNewHole;
        this.#hasWritten = true;
        this.#scheduleToken();
        this.#onResult(outcome, since, endMs);
        if (this.#hasHole) this.#check();
      },
    });
  }

  /** Applies the outcome of a resume or check that started at `since`. After an error, any change may be missing. */
  #onResult(outcome: unknown, since: SyncPosition, nowMs: number): void {
    const { position, unavailable } =
      outcome instanceof ParleyError
        ? { position: since, unavailable: allUnavailable(this.#caller, this.#context) }
        : (outcome as SyncResult);
    const before = renderUnavailable(this.#unavailable);
    const report = renderUnavailable(unavailable);
    this.#setBase(position);
    this.#unavailable = unavailable;
    if (unavailable === undefined) this.#retryDelayMs = RETRY_MS;
    this.#retryDueMs = unavailable === undefined ? Infinity : nowMs + this.#retryDelayMs;
    if (this.#isPartialSync && JSON.stringify(report) !== JSON.stringify(before))
      this.push({ unavailable: report });
    const isMissing = report.all === true || report.conversationIds !== undefined;
    if (this.#isCaughtUp || (isMissing && !this.#isPartialSync)) return;
    this.#context.quality.onSynced(nowMs - this.#startedMs);
    this.caughtUp(nowMs);
  }

  #retry(nowMs: number): void {
    this.#retryDueMs = nowMs + this.#retryDelayMs;
    const shards = this.#unavailable?.shards ?? [];
    if (this.#isRunning || shards.every((shard) => this.#context.isShardUnavailable(shard))) return;
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, RETRY_MS_MAX);
    this.#check();
  }

  #scheduleToken(): void {
    this.#tokenDueMs = this.#lastTokenMs + TOKEN_INTERVAL_MS;
  }

  #getFeedPosition(): SyncPosition {
    const feed = this.#context.feedPositions();
    // The feed of a skipped shard may be past changes that this connection has not received.
    return advancePosition(resizePosition(this.#getBase(), this.#context), (shard) =>
      affectsShard(this.#unavailable, shard) ? 0 : (feed[shard] ?? 0),
    );
  }

  /** Without a base position, the token does not cover anything, so a device that uses it will receive everything again. */
  #buildToken(coversFeed: boolean): string {
    const position = coversFeed ? this.#getFeedPosition() : this.#getBase();
    const token = {
      epoch: this.#context.epoch(),
      timeMs: this.#context.wallMs(),
      position,
    };
    return encodeSyncToken(token, this.#caller.user);
  }
}
