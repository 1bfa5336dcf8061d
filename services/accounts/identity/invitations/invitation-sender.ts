/** Sends the queued invitations of imported and new users, as fast as the mail server allows. */
import type { Clock } from '../../../../core/clock.ts';
import { MINUTE } from '../../../../core/units.ts';
import { RETRY_MS, type Job } from '../../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../../platform/jobs/triggered-job.ts';
import type { NodeContext, Service } from '../../../../platform/service/descriptor.ts';
import { CircuitBreaker } from '../../../../platform/outbound/circuit-breaker.ts';
import { DUE_IN_OLD_QUEUE } from './pg-claims.ts';
import { DUE_INVITES } from './pg-invite-queue.ts';
import { MAIL_INTERVAL_MS, type Claims } from './claims.ts';
import { INVITATION_JOB } from '../contract.ts';
import type { Invitations } from './invitations.ts';

interface Sources {
  readonly invitations: Pick<Invitations, 'mailNext'>;
  readonly claims: Pick<Claims, 'adoptOldEntry'>;
}

interface InvitationSenderOptions extends Pick<NodeContext, 'clock' | 'timers' | 'log'> {
  readonly probe: Pick<NodeContext['probe'], 'whenExists'>;
  readonly accounts: {
    requireOpen(): { readonly administration: Sources };
  };
}

const DUE = `(select 1 from ${DUE_IN_OLD_QUEUE} union all select 1 from ${DUE_INVITES}) due`;
const MAIL_SERVER = 'the mail server';
const INTERVAL_MS_MAX = 5_000;
/** Throttling doubles the interval, and each accepted email shortens it by this factor. */
const RECOVERY = 0.98;

export class InvitationSender implements Service {
  readonly jobs: readonly Job[];
  readonly #clock: Clock;
  readonly #breaker: CircuitBreaker;
  #intervalMs = MAIL_INTERVAL_MS;
  #postponedUntilMs = -Infinity;

  constructor({ accounts, probe, clock, timers, log }: InvitationSenderOptions) {
    this.#clock = clock;
    this.#breaker = new CircuitBreaker(clock);
    this.jobs = [
      new TriggeredJob(probe.whenExists(DUE), {
        ...INVITATION_JOB,
        timers,
        log,
        retryMsMax: MINUTE,
        run: (job) => this.#sendNext(job, accounts.requireOpen().administration),
      }),
    ];
  }

  metrics(): readonly [] {
    return [];
  }

  stop(): void {
    // The host stops the job.
  }

  async #sendNext(job: Job, { claims, invitations }: Sources): Promise<number | undefined> {
    await claims.adoptOldEntry();
    const result = await invitations.mailNext(this.#breaker);
    const nowMs = this.#clock.monotonicMs();
    if (typeof result === 'number') {
      this.#postponedUntilMs = Math.max(this.#postponedUntilMs, nowMs + result + RETRY_MS);
      return this.#breaker.getWaitMs();
    }
    // An outage stays reported while an email waits for it to end.
    if (result === undefined && nowMs < this.#postponedUntilMs) return RETRY_MS;
    if (typeof result === 'object' && result.outcome === 'unavailable')
      job.fail(MAIL_SERVER, result.explanation);
    else job.succeed(MAIL_SERVER);
    if (result === undefined) return undefined;
    if (result === 'sent')
      this.#intervalMs = Math.max(MAIL_INTERVAL_MS, this.#intervalMs * RECOVERY);
    else if (result.failure === 'throttled')
      this.#intervalMs = Math.min(INTERVAL_MS_MAX, this.#intervalMs * 2);
    return Math.max(this.#intervalMs, this.#breaker.getWaitMs());
  }
}
