/** Sends each due user one email. Messages stay in the store until the mail server accepts them, or keeps refusing the address. */
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { counter, type Logger, type MetricSample } from '../../../core/monitoring/observe.ts';
import { isQuietTime } from '../../../core/portable/messages/quiet-time.ts';
import { DAY, MINUTE } from '../../../core/units.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { QueueJob, type Checkpoint, type Queue } from '../../../platform/jobs/queue-job.ts';
import { CircuitBreaker } from '../../../platform/outbound/circuit-breaker.ts';
import {
  classifyMailError,
  trySend,
  type Email,
  type Mailer,
} from '../../accounts/identity/sign-in/email.ts';
import {
  EMAIL_JOB,
  type DueEmail,
  type EmailSettings,
  type EmailStore,
  type MissedMessages,
} from './contract.ts';
import { buildEmail } from './email-content.ts';
import { fetchSection, type EmailSection, type SectionSources } from './email-sections.ts';

interface SenderOptions extends SectionSources {
  readonly config: EmailSettings & { readonly publicUrl: string };
  readonly store: EmailStore;
  readonly mailer: Mailer;
  readonly getWorkspaceName: () => Promise<string>;
  readonly whenDue: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** Microsoft 365 allows three connections, and sign-in emails need one. */
const CONCURRENCY = 2;
/** A filter may object to one message's text, which must not hold back the others. */
const DEFERRALS_WITH_TEXT = 3;
/** Mail servers give up after this time (RFC 5321 §4.5.4.1). An outage can look the same, so attempts continue daily. */
const DEFERRED_MS_MAX = 5 * DAY;
/** The number of daily retries. A rejection gets some too, because a misconfigured server rejects valid addresses. */
const DAILY_RETRIES = { rejected: 5, deferred: 25 };

export class EmailSender {
  readonly job: Job;
  readonly #options: SenderOptions;
  readonly #outcomes = { sent: 0, rejected: 0, deferred: 0, throttled: 0, unavailable: 0 };
  readonly #breaker: CircuitBreaker;
  #lastExplanation = '';

  constructor(options: SenderOptions) {
    const { store, clock, timers, whenDue, log } = options;
    this.#options = options;
    this.#breaker = new CircuitBreaker(clock);
    const queue: Queue<DueEmail> = {
      ...store.queue,
      findDue: async (...excluded) =>
        this.#breaker.getWaitMs() > 0 ? undefined : store.queue.findDue(...excluded),
    };
    this.job = new QueueJob({
      ...{ ...EMAIL_JOB, clock, timers, whenDue, log },
      concurrency: CONCURRENCY,
      getQueue: () => queue,
      work: (due, checkpoint) => this.#process(due, checkpoint),
    });
  }

  metrics(): readonly MetricSample[] {
    return Object.entries(this.#outcomes).map(([outcome, count]) => ({
      ...counter(
        'parley_email_notifications_total',
        'Attempts to email missed messages, by outcome',
        count,
      ),
      labels: { outcome },
    }));
  }

  async #process(due: DueEmail, checkpoint: Checkpoint): Promise<void> {
    const { store, config, clock, getWorkspaceName } = this.#options;
    const delayMs = config.mailNotificationDelayMs;
    const missed = await store.list(due.user);
    if (missed.length === 0) return due.finish();
    const recipient = await store.findRecipient(due.user);
    if (recipient?.isSubscribed !== true) return store.remove(missed).then(() => due.postpone(0));
    if (isQuietTime(recipient, clock.nowMs()) || clock.nowMs() < recipient.settings.snoozeUntilMs)
      return due.postpone(delayMs, due.deferrals);
    if (this.#breaker.getWaitMs(due.user) > 0) return this.#retry(due, 0, due.deferrals);
    const [sections, fetched, errors]: [EmailSection[], MissedMessages[], unknown[]] = [[], [], []];
    for (const one of missed)
      try {
        const section = await fetchSection(this.#options, one, recipient);
        if (section !== undefined) sections.push(section);
        fetched.push(one);
      } catch (thrown) {
        errors.push(thrown);
      }
    // An unavailable conversation waits for the next email, and is reported once nothing else is left.
    if (fetched.length === 0) throw errors[0];
    if (sections.length > 0) {
      const workspaceName = await getWorkspaceName();
      const includesText = config.mailNotifications === 'on' && due.deferrals < DEFERRALS_WITH_TEXT;
      const { publicUrl } = config;
      checkpoint();
      const email = buildEmail(sections, { recipient, publicUrl, workspaceName, includesText });
      const oldestMs = Math.min(
        ...sections.map(({ messages }) => messages[0]?.message.timeMs ?? 0),
      );
      const outcome = await this.#send(due, email, clock.nowMs() - oldestMs);
      if (outcome === 'abandoned') await store.remove(fetched);
      if (outcome !== 'sent') return due.postpone(DAY, due.deferrals + 1);
    }
    await store.remove(fetched);
    await due.postpone(sections.length > 0 ? delayMs : 0);
  }

  /** Returns if the email was sent, or its address seems to be dead. After any other failure, schedules a retry and throws. */
  async #send(
    due: DueEmail,
    email: Email,
    ageMs: number,
  ): Promise<'sent' | 'refused' | 'abandoned'> {
    const { mailer, config, log } = this.#options;
    const delayMs = config.mailNotificationDelayMs;
    const end = this.#breaker.begin(due.user);
    const error = await trySend(mailer, email);
    end(classifyMailError(error), error?.failure === 'throttled' ? MINUTE : 0);
    this.#outcomes[error?.failure ?? 'sent']++;
    if (error === undefined) return 'sent';
    const { failure, explanation } = error;
    this.#lastExplanation = explanation;
    if (failure === 'throttled' || failure === 'unavailable')
      return this.#retry(due, 0, due.deferrals);
    const days = due.deferrals - (failure === 'deferred' ? DEFERRED_MS_MAX / delayMs : 0);
    if (days < 0) return this.#retry(due, delayMs, due.deferrals + 1);
    // The count includes the deferrals before a rejection, which are only minutes apart.
    const isRetried = days < DAILY_RETRIES[failure] || ageMs < DAILY_RETRIES.rejected * DAY;
    log.warn('cannot deliver an email notification: check the user’s address', {
      user: due.user,
      cause: explanation,
      isRetried,
    });
    return isRetried ? 'refused' : 'abandoned';
  }

  /** Throws, so that the job reports the email. */
  async #retry(due: DueEmail, waitMsMin: number, deferrals: number): Promise<never> {
    await due.retry(Math.max(waitMsMin, this.#breaker.getWaitMs(due.user)), deferrals);
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `the mail server (PARLEY_SMTP_URL) did not accept an email: ${this.#lastExplanation}`,
    );
  }
}
