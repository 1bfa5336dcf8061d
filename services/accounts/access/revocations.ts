/**
 * Publishes session revocations to this node's gateway, which rejects the sessions' tokens and closes their
 * connections, and to the users' account logs. A revocation stays pending until both have received it. Failures are
 * retried in the next sweep, and duplicates are harmless. Any node can revoke a session and then clear the pending
 * entry in its own sweep, so every node also polls for recent revocations.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { decodeId, type SessionId } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { type Job, RETRY_MS } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import type { Stores } from '../../../api/store-client/stores.ts';
import { type Revocation, REVOCATION_JOB } from '../identity/contract.ts';
import { ChangeCursor } from './change-cursor.ts';
import { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface RevocationOptions {
  /** Returns the revocations that have not been published yet, oldest first. */
  readonly listPending: (limit: number) => Promise<readonly Revocation[]>;
  readonly markAnnounced: (sessionIds: readonly SessionId[]) => Promise<void>;
  /** Returns all sessions revoked since the given time, whether or not the revocation has been published. */
  readonly listRevokedSince: (timeMs: number, horizon?: number) => Promise<readonly Revocation[]>;
  readonly readHorizon: () => Promise<number>;
  /** Makes the gateway reject the tokens and close the connections. */
  readonly rejectSessions: (revocations: readonly Revocation[]) => Promise<void>;
  /** Returns false if the revocation might not have reached the account log. */
  readonly append: (revocation: Revocation) => Promise<boolean>;
  readonly onPollSuccess?: () => void;
  readonly clock: Clock;
  /** The access token lifetime. The first poll looks back this far. */
  readonly tokenTtlMs: number;
  readonly timers: Timers;
  readonly log: Logger;
}

const PER_SWEEP_MAX = 500;
/**
 * The maximum delay before a row written by another node becomes visible. This allows for a slow write and for that
 * node's clock being behind.
 */
const LATE_MS = 60_000;
/** A slower poll finds the revocations of a node whose clock is behind by up to this much. */
const SKEW_MS_MAX = 3_600_000;
const SKEW_POLL_MS = 10_000;
/** Enough time for every node to have polled at least once. */
const PROPAGATION_MS = 3_000;
const OLDEST_UNANNOUNCED =
  'select min(revoked_at) from sessions where revoked_at is not null and announced_at is null';
const LAST_REVOCATION = 'select max(revoked_at) from sessions where revoked_at is not null';

export class Revocations {
  readonly #options: RevocationOptions;
  readonly #cursor: ChangeCursor;
  #sweeper: Job | undefined;
  #jobs: readonly Job[] = [];
  /** This node has seen all revocations before this time. */
  #polledMs: number;
  /** Sessions revoked since `#polledMs` minus LATE_MS that were reported to the gateway, with their revocation times. */
  readonly #reported = new Map<SessionId, number>();
  #skewPolledMs = -Infinity;
  #skewHorizon: number | undefined;

  constructor(options: RevocationOptions) {
    this.#options = options;
    this.#cursor = new ChangeCursor(options);
    this.#polledMs = options.clock.nowMs() - options.tokenTtlMs;
  }

  /** Sweeps and polls now, and then whenever the probe finds something to read. */
  start(probe: Pick<WorkProbe, 'whenTime'>): void {
    const shared = { ...this.#options, ...REVOCATION_JOB, retryMsMax: RETRY_MS };
    const whenPending = probe.whenTime(OLDEST_UNANNOUNCED, Number.isFinite);
    const whenRecent = probe.whenTime(LAST_REVOCATION, (ms) => ms >= this.#sinceMs);
    const whenSkewed = probe.whenTime(LAST_REVOCATION, (ms) => ms >= this.#sinceMs - SKEW_MS_MAX);
    this.#sweeper = new TriggeredJob(whenPending, { ...shared, run: () => this.#sweep() });
    this.#sweeper.wake();
    this.#jobs = [
      this.#sweeper,
      new TriggeredJob(whenRecent, { ...shared, firstWait: 0, run: () => this.#poll() }),
      new TriggeredJob(whenSkewed, { ...shared, run: () => this.#pollSkewed() }),
    ];
    for (const job of this.#jobs) job.start();
  }

  /** Publishes revocations that have been durably stored. Never throws, because the sweep retries and reports failures. */
  announce(revocations: readonly Revocation[]): void {
    this.#options.rejectSessions(revocations).catch(() => undefined);
    this.#sweeper?.wake();
  }

  /**
   * Makes the gateway reject sessions that were revoked on other nodes. Runs independently of the sweep, which can
   * block on leaderless shards.
   */
  async #poll(): Promise<void> {
    await this.#cursor.advance((horizon) => this.#rejectNewlyRevoked(horizon));
    this.#options.onPollSuccess?.();
  }

  /** Makes the gateway reject newly revoked sessions whose revocation times are too old for `#poll`. */
  async #pollSkewed(): Promise<void> {
    const { readHorizon, listRevokedSince, rejectSessions, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#skewPolledMs < SKEW_POLL_MS) return;
    const [previous = Infinity, next] = [this.#skewHorizon, await readHorizon()];
    const horizon = previous <= next ? previous : undefined;
    const found = await listRevokedSince(this.#sinceMs - SKEW_MS_MAX, horizon);
    const missed = found.filter(({ sessionId }) => !this.#reported.has(sessionId));
    if (missed.length > 0) await rejectSessions(missed);
    this.#skewHorizon = next;
    this.#skewPolledMs = nowMs;
  }

  /** The clock may have been set back since the last poll. */
  get #sinceMs(): number {
    return Math.min(this.#polledMs, this.#options.clock.nowMs()) - LATE_MS;
  }

  /** Prevents new work from starting and waits for in-flight work to finish. */
  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
  }

  async #rejectNewlyRevoked(horizon: number | undefined): Promise<void> {
    const { listRevokedSince, rejectSessions, clock } = this.#options;
    const nowMs = clock.nowMs();
    const sinceMs = this.#sinceMs;
    const found = await listRevokedSince(sinceMs, horizon);
    const fresh = found.filter(({ sessionId }) => !this.#reported.has(sessionId));
    if (fresh.length > 0) await rejectSessions(fresh);
    for (const { sessionId, timeMs } of fresh) this.#reported.set(sessionId, timeMs);
    for (const [sessionId, timeMs] of this.#reported)
      if (timeMs < sinceMs) this.#reported.delete(sessionId);
    this.#polledMs = nowMs;
  }

  async #sweep(): Promise<number | undefined> {
    const { listPending, markAnnounced, rejectSessions, append, clock } = this.#options;
    const found = await listPending(PER_SWEEP_MAX);
    if (found.length === 0) return undefined;
    await rejectSessions(found);
    // Appending to the account log also closes connections, but without giving a reason. If the revocation has a
    // reason, delay the append so that the gateways on all nodes can report the reason first.
    const nowMs = clock.nowMs();
    const known = found.filter(
      ({ reason, timeMs }) => reason === undefined || Math.abs(nowMs - timeMs) >= PROPAGATION_MS,
    );
    const held = await Promise.all(known.map(append));
    await markAnnounced(known.filter((_, i) => held[i]).map(({ sessionId }) => sessionId));
    // A full page means that there may be more. If nothing on this page could be published, leave the retry to the
    // next sweep.
    return found.length === PER_SWEEP_MAX && held.includes(true) ? 0 : undefined;
  }
}

/**
 * Appends the revocation to the user's account log, which also closes connections. Returns false if the append may have
 * failed.
 */
export function appendRevocation(
  stores: Stores | undefined,
  { userId, sessionId }: Pick<Revocation, 'userId' | 'sessionId'>,
): Promise<boolean> {
  if (stores === undefined) return Promise.resolve(false);
  const user = decodeId('usr', userId);
  const session = decodeId('ses', sessionId);
  invariant(user !== undefined && session !== undefined, 'revocations.has-ids');
  const command = encodeCommand({
    kind: COMMAND_KIND.accountSessionRevoked,
    timeMs: 0,
    key: user,
    caller: NO_ID,
    session,
  });
  return new BrokerClient(stores).propose(command).then(
    () => true,
    () => false,
  );
}
