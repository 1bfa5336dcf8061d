/** Runs the scanner and the sender while email notifications are on, and handles unsubscribe links. */
import type { UserGateways } from '../../../api/store-client/user-gateways.ts';
import type { MetricSample } from '../../../core/monitoring/observe.ts';
import { DAY } from '../../../core/units.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { JournalFollower } from '../../../platform/journal/journal-follower.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';
import { loadMailer } from '../../accounts/access/sign-in-adapters.ts';
import { NameEncryption } from '../../accounts/identity/users/name-encryption.ts';
import { PgContacts } from '../../accounts/identity/profiles/pg-contacts.ts';
import { PgSetup } from '../../accounts/identity/users/pg-setup.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { ANONYMOUS_CALLER } from '../../accounts/identity/nobody.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import type { UserLookup } from '../contract.ts';
import { NoticeFetcher } from '../notice-fetcher.ts';
import { toUserId } from '../push-runtime.ts';
import {
  EMAIL_JOB,
  MISSED_MESSAGES_JOB,
  type EmailStatusLookup,
  type UnsubscribeCalls,
} from './contract.ts';
import { EmailSender } from './email-sender.ts';
import { MissedScanner } from './missed-scanner.ts';
import { DUE_EMAILS, PgEmailStore } from './pg-email-store.ts';

interface EmailOptions extends ServiceOptions {
  readonly keyWrap: KeyWrap;
  readonly identity: IdentityService;
  readonly gateways: UserGateways;
}

const RANGES_MAX = 100_000;

export class EmailNotifications implements UnsubscribeCalls, EmailStatusLookup {
  readonly #options: EmailOptions;
  readonly #names: NameEncryption;
  readonly #store: PgEmailStore;
  readonly #running: Job[] = [];
  #stopped: Promise<unknown> = Promise.resolve();
  #sender: EmailSender | undefined;
  #hasKey = false;

  constructor(options: EmailOptions) {
    this.#options = options;
    this.#names = new NameEncryption(options.database);
    this.#store = new PgEmailStore(options.database, this.#names.sealer);
  }

  start(): void {
    this.applySettings();
  }

  applySettings(): void {
    const { config, timers, log } = this.#options;
    if (config.mailNotifications === 'off') void this.stop();
    else if (this.#running.length === 0) {
      const previous = this.#stopped;
      const run = (job: Job): Promise<void> => previous.then(() => this.#startWorkers(job));
      this.#startJob(new Job({ ...EMAIL_JOB, timers, log, run }));
    }
  }

  async stop(): Promise<void> {
    const stopping = this.#running.splice(0).map((job) => job.stop());
    await (this.#stopped = Promise.all([this.#stopped, ...stopping]));
  }

  metrics(): readonly MetricSample[] {
    return this.#sender?.metrics() ?? [];
  }

  readonly getStatus: EmailStatusLookup['getStatus'] = async (user) =>
    this.#options.config.mailNotifications === 'off' ? '' : this.#store.getStatus(user);

  async unsubscribeEmail(token: string): Promise<void> {
    await this.#loadKey();
    const userId = toUserId(await this.#store.unsubscribe(token));
    void this.#options.gateways.sendHint({ userId, topic: 'notifications' });
  }

  async #loadKey(): Promise<void> {
    if (!this.#hasKey) await this.#names.open(this.#options.keyWrap);
    this.#hasKey = true;
  }

  #startJob(job: Job): void {
    this.#running.push(job);
    job.start();
  }

  async #startWorkers(startup: Job): Promise<void> {
    const { config, database, broker, shards, probe, clock, timers, log } = this.#options;
    await this.#loadKey();
    const mailer = await loadMailer(config, log);
    if (mailer === undefined || startup.isStopped) return;
    const journal = broker.createEventSource(shards);
    const shared = { config, store: this.#store, clock, timers, log };
    const consumer = new MissedScanner({
      ...shared,
      conversations: journal,
      rangesMax: RANGES_MAX,
    });
    const positions = new SharedPositions({ ...this.#options, consumer: 'email' });
    const setup = new PgSetup(database, this.#names);
    const prune = async (): Promise<number> => ((await this.#store.prune()) ? 0 : DAY);
    this.#sender = new EmailSender({
      ...{ ...shared, broker, mailer },
      notices: new NoticeFetcher(journal, timers),
      people: this.#createUserLookup(),
      getWorkspaceName: async () => (await setup.readProfile()).name ?? '',
      whenDue: probe.whenExists(DUE_EMAILS),
    });
    this.#startJob(this.#sender.job);
    this.#startJob(
      new JournalFollower({ ...shared, ...MISSED_MESSAGES_JOB, journal, positions, consumer }),
    );
    this.#startJob(new Job({ ...MISSED_MESSAGES_JOB, timers, log, run: prune }));
  }

  #createUserLookup(): UserLookup {
    const { database, identity } = this.#options;
    const contacts = new PgContacts(database, this.#names.sealer);
    return {
      areBlocked: (pairs) => contacts.areBlocked(pairs.map(([a, b]) => [toUserId(a), toUserId(b)])),
      getNames: async (users) => {
        const found = await identity.getUsers(ANONYMOUS_CALLER, users.map(toUserId));
        return new Map(
          found.map(({ userId, displayName }) => [toUuid('usr', userId), displayName]),
        );
      },
    };
  }
}
