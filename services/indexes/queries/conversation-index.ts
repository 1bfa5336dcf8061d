/** A node's conversation index. It does no work until a backend has sent the installation's first query. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApplicationId } from '../../../core/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import {
  type ApplicationConversations,
  type ConversationFinder,
  type ConversationQuery,
  QUERY_INDEX_JOB,
} from './contract.ts';
import { IndexWorker, type IndexWorkerOptions } from './index-worker.ts';
import { MIGRATIONS, SCHEMA } from './query-schema.ts';

interface ConversationIndexOptions extends IndexWorkerOptions {
  /** Returns the accounts pool, or throws if it is not open yet. */
  readonly getDatabase: () => Database;
  readonly probe: WorkProbe;
}

const IN_USE = `pg_namespace where nspname = '${SCHEMA}'`;
const LOCK_MS = 10_000;
const STOP_MS = 1000;

export class ConversationIndex implements ConversationFinder, ApplicationConversations {
  readonly #options: ConversationIndexOptions;
  readonly #starter: Job;
  #starting: Promise<IndexWorker> | undefined;
  #worker: IndexWorker | undefined;

  constructor(options: ConversationIndexOptions) {
    this.#options = options;
    const { probe, log } = options;
    const run = (): Promise<number | undefined> => this.#startIfInUse();
    this.#starter = new TriggeredJob(probe.whenExists(IN_USE), {
      ...QUERY_INDEX_JOB,
      timers: REAL_TIMERS,
      log,
      run,
    });
    this.#starter.start();
  }

  async find(query: ConversationQuery): ReturnType<ConversationFinder['find']> {
    return (await this.#start()).find(query);
  }

  markChanged(conversation: Uint8Array): void {
    this.#worker?.markChanged(conversation);
  }

  listAll(application: ApplicationId): AsyncGenerator<readonly Uint8Array[]> {
    return this.#options.source.listAll(application);
  }

  async stop(): Promise<void> {
    void this.#starter.stop();
    await Promise.race([this.#worker?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  /** The probe also fires when it fails, so this repeats its check. */
  async #startIfInUse(): Promise<number | undefined> {
    const statement = { name: 'queries_in_use', text: `select from ${IN_USE}` };
    if ((await this.#options.getDatabase().query(statement, [])).length === 0) return undefined;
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
    const database = this.#options.getDatabase();
    await migrate(database, MIGRATIONS, LOCK_MS, SCHEMA);
    const worker = new IndexWorker(database, this.#options);
    await worker.prepare();
    if (this.#starter.isStopped) throw new ParleyError('DRAINING', 'the server is stopping');
    this.#worker = worker;
    worker.start();
    return worker;
  }
}
