/** A PostgreSQL server outside any data directory, which provides empty databases. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withDatabase } from '../../services/recovery/ownership/database-guard.ts';
import {
  EmbeddedPostgres,
  formatPostgresUrl,
  type PostgresConnection,
} from '../../platform/postgres/embedded-postgres.ts';
import type { Row } from '../../platform/database/database.ts';

export class ExternalPostgres {
  readonly #folder = mkdtempSync(join(tmpdir(), 'parley-pg-'));
  readonly #server = new EmbeddedPostgres({ dataDir: this.#folder });
  #connection: PostgresConnection | undefined;

  /** Returns the new database's URL. Its defaults for formatting values differ from the embedded database's. */
  async create(database: string, template = 'template0'): Promise<string> {
    const connection = await this.run(`create database ${database} template ${template}`);
    await this.run(`alter database ${database} set timezone = 'Asia/Tokyo'`);
    return formatPostgresUrl({ ...connection, database });
  }

  /** Runs a statement in the maintenance database. */
  async run(sql: string): Promise<PostgresConnection> {
    this.#connection ??= await this.#server.start();
    await query(formatPostgresUrl(this.#connection), sql);
    return this.#connection;
  }

  async remove(): Promise<void> {
    await this.#server.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}

export function query(url: string, sql: string): Promise<readonly Row[]> {
  return withDatabase({ url }, (database) => database.session((session) => session.run(sql)));
}

export async function countTables(url: string): Promise<number> {
  return (await query(url, 'select from pg_stat_user_tables')).length;
}
