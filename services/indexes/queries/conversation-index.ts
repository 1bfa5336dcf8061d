/** A node's conversation index. It does no work until a backend has sent the installation's first query. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { type ConversationFinder, type ConversationQuery, QUERY_INDEX_JOB } from './contract.ts';
import { IndexWorker, type IndexWorkerOptions } from './index-worker.ts';
import { MIGRATIONS, SCHEMA } from './query-schema.ts';
import type { NodeContext } from '../../../platform/service/descriptor.ts';
import { ConversationSource } from './conversation-source.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';

interface ConversationIndexOptions extends NodeContext {
  readonly accounts: { requireOpen(): { readonly database: Database } };
  readonly appUsers: AppUsers;
}

const IN_USE = `pg_namespace where nspname = '${SCHEMA}'`;
const LOCK_MS = 10_000;

export class ConversationIndex implements ConversationFinder {
  readonly #options: ConversationIndexOptions & IndexWorkerOptions;
  readonly jobs: readonly [Job];
  #starting: Promise<IndexWorker> | undefined;
  #worker: IndexWorker | undefined;

  constructor(options: ConversationIndexOptions) {
    const { broker, probe, timers, log } = options;
    const source = new ConversationSource({ ...options, journal: broker.journal });
    this.#options = { ...options, source };
    const run = (): Promise<number | undefined> => this.#startIfInUse();
    this.jobs = [
      new TriggeredJob(probe.whenExists(IN_USE), { ...QUERY_INDEX_JOB, timers, log, run }),
    ];
  }

  async find(query: ConversationQuery): ReturnType<ConversationFinder['find']> {
    return (await this.#start()).find(query);
  }

  markChanged(conversation: Uint8Array): void {
    this.#worker?.markChanged(conversation);
  }

  /**
   * Yields the raw IDs of all of a named application's conversations, including DMs, in batches that can overlap. It reads the broker,
   * so it does not depend on the index being current. It throws while a shard has no leader.
   */
  listAll(application: ApplicationId): AsyncGenerator<readonly Uint8Array[]> {
    return this.#options.source.listAll(application);
  }

  async stop(): Promise<void> {
    await this.#worker?.stop();
  }

  readonly metrics = (): [] => [];

  /** The probe also fires when it fails, so this repeats its check. */
  async #startIfInUse(): Promise<number | undefined> {
    const statement = { name: 'queries_in_use', text: `select from ${IN_USE}` };
    if ((await this.#options.accounts.requireOpen().database.query(statement, [])).length === 0)
      return undefined;
    await this.#start();
    return Infinity;
  }

  #start(): Promise<IndexWorker> {
    this.#starting ??= this.#createWorker().catch((thrown: unknown) => {
      this.#starting = undefined;
      throw thrown;
    });
    return this.#starting;
  }

  async #createWorker(): Promise<IndexWorker> {
    const database = this.#options.accounts.requireOpen().database;
    await migrate(database, MIGRATIONS, LOCK_MS, SCHEMA);
    const worker = new IndexWorker(database, this.#options);
    await worker.prepare();
    if (this.jobs[0].isStopped) throw new ParleyError('DRAINING', 'the server is stopping');
    this.#worker = worker;
    worker.start();
    return worker;
  }
}
