/**
 * Stores the epoch of each cluster's latest recovery in the accounts database. The first recovery creates the table. It
 * is not part of the migrations, because brokers do not run them and backups must not contain it.
 */
import { Database } from '../../platform/database/database.ts';
import type { EpochStore } from './epoch-fence.ts';

const DEADLINE_MS = 2000;
const EXISTS = "select to_regclass('parley_epochs') is not null as found";
const CREATE =
  'create table if not exists parley_epochs (cluster_id text primary key, epoch bigint not null)';
const READ = 'select epoch from parley_epochs where cluster_id = $1';
const RAISE = `insert into parley_epochs (cluster_id, epoch) values ($1, $2)
  on conflict (cluster_id) do update set epoch = greatest(parley_epochs.epoch, excluded.epoch)`;

export class PgEpochs implements EpochStore {
  readonly #database: Database;

  constructor(url: string) {
    // This has its own connection, so that a busy pool cannot delay the check.
    this.#database = new Database({ target: { url }, poolMax: 1, queryDeadlineMs: DEADLINE_MS });
  }

  read(clusterId: string): Promise<number> {
    return this.#database.shortSession(async (session) => {
      // Querying a missing table would add an error to the database's log on every poll.
      const [table] = await session.run(EXISTS);
      if (table?.['found'] !== true) return 0;
      const [row] = await session.run(READ, [clusterId]);
      return Number(row?.['epoch'] ?? 0);
    });
  }

  raise(clusterId: string, epoch: number): Promise<void> {
    return this.#database.shortSession(async (session) => {
      await session.run(CREATE);
      await session.run(RAISE, [clusterId, epoch]);
    });
  }

  stop(): Promise<void> {
    return this.#database.stop();
  }
}
