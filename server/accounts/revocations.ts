/**
 * Announces revoked sessions to this node's gateway, which rejects their tokens and closes their connections, and to
 * the users' account logs. A revocation stays pending until both have received it. The next sweep retries failures, and
 * duplicates are harmless. Any node can revoke a session, and that node's sweep then clears the pending entry, so every
 * node also polls for recent revocations.
 */
import type { Clock } from '../../core/clock.ts';
import { COMMAND_KIND, NO_ID } from '../../core/command.ts';
import { encodeCommand } from '../../core/command-codec.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { decodeId, type SessionId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Logger } from '../../core/observe.ts';
import type { Stores } from '../../gateways/stores.ts';
import type { Revocation } from '../../services/identity/contract.ts';

interface RevocationParts {
  /** Returns revocations that have not been announced yet, oldest first. */
  readonly pending: (limit: number) => Promise<readonly Revocation[]>;
  readonly markAnnounced: (sessionIds: readonly SessionId[]) => Promise<void>;
  /** Returns all sessions revoked since the given time, whether announced or not. */
  readonly revokedSince: (timeMs: number) => Promise<readonly Revocation[]>;
  /** Makes the gateway reject the tokens and close the connections. */
  readonly refuse: (revocations: readonly Revocation[]) => Promise<void>;
  /** Returns false if the revocation might not have reached the account log. */
  readonly append: (revocation: Revocation) => Promise<boolean>;
  readonly clock: Clock;
  /** The access token lifetime. The first poll looks back this far. */
  readonly tokenTtlMs: number;
  readonly log: Logger;
}

const PER_SWEEP_MAX = 500;
/** The maximum delay before a row written by another node becomes visible. That node's clock may be behind, and its write may be slow. */
const LATE_MS = 60_000;
/** Every node will have polled within this time. */
const LOOKED_MS = 3_000;
/** The interval between failure logs. Retries still happen every second. */
const FAILED_MS = 60_000;

export class Revocations {
  readonly #parts: RevocationParts;
  #sweeping: Promise<void> | undefined;
  #looking: Promise<void> | undefined;
  /** This node has seen all revocations before this time. */
  #lookedMs: number;
  /** Sessions revoked since `#lookedMs` minus LATE_MS that were reported to the gateway, with their revocation times. */
  readonly #told = new Map<SessionId, number>();
  /** True if a session was revoked after the current sweep read its list. */
  #isWanted = false;
  #isStopped = false;
  #failedMs = -Infinity;

  constructor(parts: RevocationParts) {
    this.#parts = parts;
    this.#lookedMs = parts.clock.nowMs() - parts.tokenTtlMs;
  }

  /** Announces revocations whose rows are durable. Never throws, because the sessions are revoked either way. */
  ended(revocations: readonly Revocation[]): void {
    this.#parts.refuse(revocations).catch((error: unknown) => this.#failed(error));
    this.sweep();
  }

  /** Announces pending revocations, one sweep at a time. Call it periodically. Never throws. */
  sweep(): void {
    this.#isWanted = true;
    if (this.#isStopped || this.#sweeping !== undefined) return;
    this.#sweeping = this.#run()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#sweeping = undefined;
      });
  }

  /**
   * Makes the gateway reject sessions that were revoked on other nodes. Runs independently of the sweep, which can
   * block on leaderless shards. Call it periodically. Never throws.
   */
  look(): void {
    if (this.#isStopped || this.#looking !== undefined) return;
    this.#looking = this.#refuseNew()
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#looking = undefined;
      });
  }

  /** Stops starting new work and waits for work in progress. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#sweeping, this.#looking]);
  }

  async #refuseNew(): Promise<void> {
    const { revokedSince, refuse, clock } = this.#parts;
    const nowMs = clock.nowMs();
    const sinceMs = this.#lookedMs - LATE_MS;
    const found = await revokedSince(sinceMs);
    const fresh = found.filter(({ sessionId }) => !this.#told.has(sessionId));
    if (fresh.length > 0) await refuse(fresh);
    for (const { sessionId, timeMs } of fresh) this.#told.set(sessionId, timeMs);
    for (const [sessionId, timeMs] of this.#told)
      if (timeMs < sinceMs) this.#told.delete(sessionId);
    this.#lookedMs = nowMs;
  }

  async #run(): Promise<void> {
    const { pending, markAnnounced, refuse, append, clock } = this.#parts;
    while (this.#isWanted && !this.#isStopped) {
      this.#isWanted = false;
      const found = await pending(PER_SWEEP_MAX);
      if (found.length === 0) continue;
      await refuse(found);
      // The account log also closes connections, but it does not include a reason. If a revocation has a reason, delay
      // the append so that the gateways on all nodes can report the reason first.
      const nowMs = clock.nowMs();
      const known = found.filter(
        ({ reason, timeMs }) => reason === undefined || Math.abs(nowMs - timeMs) >= LOOKED_MS,
      );
      const held = await Promise.all(known.map(append));
      await markAnnounced(known.filter((_, i) => held[i]).map(({ sessionId }) => sessionId));
      // A full page may be followed by another. If nothing on this page could be announced, the next sweep retries.
      if (found.length === PER_SWEEP_MAX && held.includes(true)) this.#isWanted = true;
    }
  }

  #failed(error: unknown): void {
    const { reason } = toParleyError(error);
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#failedMs < FAILED_MS) return;
    this.#failedMs = nowMs;
    this.#parts.log.warn('publishing session revocations failed and will be retried', { reason });
  }
}

/**
 * Appends the revocation to the user's account log, which also closes connections. Returns false if the append may have
 * failed.
 */
export function appendRevocation(
  stores: Stores | undefined,
  { userId, sessionId }: Revocation,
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
  return new Promise((done) =>
    stores.command(command, (outcome) => done(!(outcome instanceof ParleyError))),
  );
}
