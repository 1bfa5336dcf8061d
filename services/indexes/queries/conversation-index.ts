/** A node's conversation index. It does no work until a backend has sent the installation's first query. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApplicationId } from '../../../core/application.ts';
import type { Timer } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import type {
  ApplicationConversations,
  ConversationFinder,
  ConversationQuery,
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
  readonly #trigger: Timer;
  #starting: Promise<IndexWorker> | undefined;
  #worker: IndexWorker | undefined;
  #isChecking = false;
  #isStopped = false;

  constructor(options: ConversationIndexOptions) {
    this.#options = options;
    this.#trigger = options.probe.whenExists(IN_USE)(() => void this.#startIfInUse());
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
    this.#isStopped = true;
    this.#trigger.cancel();
    await Promise.race([this.#worker?.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  /** The probe also fires when it fails, so this repeats its check. */
  async #startIfInUse(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    try {
      const statement = { name: 'queries_in_use', text: `select from ${IN_USE}` };
      if ((await this.#options.getDatabase().query(statement, [])).length > 0) await this.#start();
    } catch {
      // The probe fires again in a second.
    } finally {
      this.#isChecking = false;
    }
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
    if (this.#isStopped) throw new ParleyError('DRAINING', 'the server is stopping');
    this.#trigger.cancel();
    this.#worker = worker;
    worker.start();
    return worker;
  }
}
