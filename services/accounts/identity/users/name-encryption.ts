/**
 * Holds the key that encrypts names at rest. Version 0.1.0 stored names as plain text. Those rows are converted in the
 * background (services/upgrades), and are readable in the meantime.
 */
import { randomBytes } from 'node:crypto';
import { wrapError } from '../../../../core/errors.ts';
import type { KeyWrap } from '../ports.ts';
import { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import type { Database, Statement } from '../../../../platform/database/database.ts';
import { readBytes } from '../../../../platform/database/rows.ts';

const MARKER = 'sealed names';
const KEY_ID = 'names-1';

const FIND_MARKER: Statement = {
  name: 'sealing_read',
  text: `select from backfills where name = '${MARKER}'`,
  isRead: true,
};
const INSERT_MARKER: Statement = {
  name: 'sealing_mark',
  text: `insert into backfills (name, position, finished_at)
    values ('${MARKER}', '00000000-0000-0000-0000-000000000000', now()) on conflict (name) do nothing`,
};
const FIND_KEY: Statement = {
  name: 'sealing_keys_find',
  text: 'select wrapped from sealing_keys where key_id = $1',
  isRead: true,
};
const INSERT_KEY: Statement = {
  name: 'sealing_keys_insert',
  text: `insert into sealing_keys (key_id, wrapped, created_at) values ($1, $2, now())
    on conflict (key_id) do nothing`,
};

export class NameEncryption {
  readonly sealer: FieldCipher = new FieldCipher();
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Reads the key, or creates it if it does not exist. If two nodes race, only one key is stored. */
  async open(wrap: KeyWrap): Promise<void> {
    const found = async (): Promise<Uint8Array | undefined> => {
      const [row] = await this.#database.query(FIND_KEY, [KEY_ID]);
      return row === undefined ? undefined : readBytes(row, 'wrapped');
    };
    let wrapped = await found();
    if (wrapped === undefined) {
      const made = Buffer.from(wrap.wrap(randomBytes(32)));
      await this.#database.query(INSERT_KEY, [KEY_ID, made]);
      wrapped = await found();
    }
    try {
      this.sealer.setSecret(wrap.unwrap(wrapped ?? new Uint8Array(0)));
    } catch (cause) {
      throw wrapError(
        'BACKEND_UNAVAILABLE',
        'names in the accounts database were encrypted with a different key file: put the correct file at PARLEY_KEY_FILE',
        cause,
      );
    }
  }

  /** Records that the database has encrypted names. Without this row, version 0.7.0 could write plain text. */
  async markEncrypted(): Promise<void> {
    if ((await this.#database.query(FIND_MARKER, [])).length === 0)
      await this.#database.query(INSERT_MARKER, []);
  }
}
