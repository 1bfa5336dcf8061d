/** Records in PostgreSQL which OpenSearch indexes belong to this installation, so that all nodes use the same one. */
import { randomBytes } from 'node:crypto';
import type { Database } from '../../../../platform/database/database.ts';
import { SCHEMA } from '../search-schema.ts';

export interface Generation {
  /** The random suffix of the index name. */
  readonly id: string;
  /** The URL of the cluster, with the index prefix. At most one generation per location is not retired. */
  readonly location: string;
  /** A `new` index may not exist yet. A `retired` index is waiting to be deleted. */
  readonly state: 'new' | 'created' | 'retired';
}

const TABLE = `${SCHEMA}.generations`;

export class Generations {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  async list(): Promise<readonly Generation[]> {
    const text = `select * from ${TABLE}`;
    const rows = await this.#database.query({ name: 'search_generations', text, isRead: true }, []);
    return rows.map((row) => ({
      id: String(row['id']),
      location: String(row['location']),
      state: row['state'] as Generation['state'],
    }));
  }

  /** Does nothing if another node has already added a generation. */
  async add(location: string): Promise<void> {
    const text = `insert into ${TABLE} values ($1, $2, 'new') on conflict do nothing`;
    await this.#database.query({ name: 'search_generation_add', text }, [
      randomBytes(8).toString('hex'),
      location,
    ]);
  }

  /** Retirement is final. */
  async setState(id: string, state: 'created' | 'retired'): Promise<void> {
    const text = `update ${TABLE} set state = $2 where id = $1 and state <> 'retired'`;
    await this.#database.query({ name: 'search_generation_set', text }, [id, state]);
  }

  async remove(id: string): Promise<void> {
    const text = `delete from ${TABLE} where id = $1`;
    await this.#database.query({ name: 'search_generation_remove', text }, [id]);
  }
}
