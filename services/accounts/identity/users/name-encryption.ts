/**
 * Names in the database are stored either encrypted at rest or, as in earlier versions, in plain text. A database
 * row signals the switch to all nodes. Existing rows are converted in the
 * background (services/upgrades), and both forms are readable in the meantime.
 */
import { randomBytes } from 'node:crypto';
import { wrapError } from '../../../../core/errors.ts';
import type { KeyWrap } from '../ports.ts';
import { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import type { Database, Statement } from '../../../../platform/database/database.ts';
import { runTransaction } from '../../../../platform/database/migrate.ts';
import { readBytes } from '../../../../platform/database/rows.ts';

const MODE = 'sealed names';
const KEY_ID = 'names-1';

/** An SQL condition that is true once names are encrypted. */
export const IS_ENCRYPTED: string = `exists (select 1 from backfills where name = '${MODE}')`;

const READ: Statement = {
  name: 'sealing_read',
  text: `select ${IS_ENCRYPTED} as is_sealed`,
  isRead: true,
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
  #isOn = false;

  constructor(database: Database) {
    this.#database = database;
  }

  /** This node's view of whether new rows are encrypted. If the value is stale, statements that rely on it have no effect. */
  get isOn(): boolean {
    return this.#isOn;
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
    await this.refresh();
  }

  async refresh(): Promise<boolean> {
    const [row] = await this.#database.query(READ, []);
    this.#isOn = row?.['is_sealed'] === true;
    return this.#isOn;
  }

  /**
   * Switches all nodes to writing encrypted names. Waits for in-flight writes first, so that a user cannot sign up with
   * a name that another user is concurrently registering in plain text.
   */
  async enable(): Promise<void> {
    if (await this.refresh()) return;
    await runTransaction(this.#database, async (session) => {
      await session.run('lock table users in share row exclusive mode');
      await session.run(
        `insert into backfills (name, position, finished_at)
            values ($1, '00000000-0000-0000-0000-000000000000', now()) on conflict (name) do nothing`,
        [MODE],
      );
    });
    await this.refresh();
  }
}
