/** The real email scanner and sender on the world's store. The worker can crash or fail at any call to its store. */
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import type { Job } from '../../platform/jobs/job.ts';
import type { PositionStore, ShardPosition } from '../../platform/journal/contract.ts';
import { JournalFollower } from '../../platform/journal/journal-follower.ts';
import { QUERY_SCHEMAS } from '../../proto/queries.ts';
import type { Mailer } from '../../services/accounts/identity/sign-in/email.ts';
import type { UserLookup } from '../../services/push/contract.ts';
import {
  MISSED_MESSAGES_JOB,
  type EmailSettings,
  type EmailStore,
} from '../../services/push/email/contract.ts';
import { EmailSender } from '../../services/push/email/email-sender.ts';
import { MissedScanner } from '../../services/push/email/missed-scanner.ts';
import { NoticeFetcher } from '../../services/push/notice-fetcher.ts';
import type { World } from './world.ts';

interface WorkerOptions {
  readonly world: World;
  readonly config: EmailSettings & { readonly publicUrl: string };
  readonly store: EmailStore;
  readonly mailer: Mailer;
  readonly people: UserLookup;
  readonly rangesMax: number;
  readonly onFault: (description: string) => void;
}

export class EmailWorker {
  /** The fault occurs just before or just after one of the next calls. */
  fault: { readonly kind: 'crash' | 'error'; countdown: number } | undefined;
  position: ShardPosition | undefined;
  readonly #options: WorkerOptions;
  readonly #stopping: Promise<void>[] = [];
  #jobs: Job[] = [];

  constructor(options: WorkerOptions) {
    this.#options = options;
  }

  get isFailing(): boolean {
    return this.#jobs.some((job) => job.isFailing);
  }

  /** Has no effect while the worker is running. */
  start(): void {
    if (this.#jobs.length > 0) return;
    const { world, mailer } = this.#options;
    const { time } = world.node;
    const jobs = this.#jobs;
    const broker = createBroker(world);
    const journal = broker.createEventSource(1);
    const store = this.#intercept(jobs, this.#options.store);
    const shared = { ...this.#options, store, clock: time, timers: time, log: NOOP_LOGGER };
    const positions = this.#intercept<PositionStore>(jobs, {
      prepare: async () => undefined,
      acquire: async () => [this.position ?? 0],
      save: async ([position]) => void (this.position = position),
      release: async () => undefined,
    });
    const consumer = new MissedScanner({ ...shared, conversations: journal });
    const sender = new EmailSender({
      ...shared,
      broker,
      mailer: this.#intercept(jobs, mailer),
      notices: new NoticeFetcher(journal, time),
      getWorkspaceName: async () => 'Harbor',
      whenDue: (fire) => time.after(500, fire),
    });
    jobs.push(
      sender.job,
      new JournalFollower({ ...shared, ...MISSED_MESSAGES_JOB, journal, positions, consumer }),
    );
    for (const job of jobs) job.start();
  }

  async stop(): Promise<void> {
    this.#kill();
    await this.#options.world.node.until(Promise.all(this.#stopping));
  }

  #kill(): void {
    this.#stopping.push(...this.#jobs.map((job) => job.stop()));
    this.#jobs = [];
  }

  #intercept<T extends object>(owner: readonly Job[], target: T): T {
    const get = (_: T, name: string): unknown => {
      const method: unknown = Reflect.get(target, name);
      if (typeof method !== 'function') return method;
      return async (...values: unknown[]): Promise<unknown> => {
        this.#injectFault(owner, `before ${name}`);
        const result: unknown = await method.apply(target, values);
        this.#injectFault(owner, `after ${name}`);
        return result;
      };
    };
    return new Proxy(target, { get });
  }

  #injectFault(owner: readonly Job[], place: string): void {
    if (owner === this.#jobs) {
      if (this.fault === undefined || this.fault.countdown-- > 0) return;
      this.#options.onFault(`${this.fault.kind} ${place}`);
      if (this.fault.kind === 'crash') this.#kill();
      this.fault = undefined;
    }
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the connection was lost');
  }
}

function createBroker(world: World): BrokerClient {
  const query = (
    method: keyof typeof QUERY_SCHEMAS,
    _key: Uint8Array,
    fields: never,
    user: Uint8Array = NO_ID,
  ): Promise<unknown> => {
    const { input: request, output: response } = QUERY_SCHEMAS[method];
    return world.query(user, { method, request, response } as never, fields);
  };
  return Object.assign(new BrokerClient({ shardCount: 1 } as never), { query });
}
