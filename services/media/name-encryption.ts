/**
 * Encrypts the original names of files in PostgreSQL. Versions up to 0.2.0 stored them as plaintext in `name`.
 */
import { hkdfSync } from 'node:crypto';
import type { Database, Row, Statement } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';

const MARKER = 'encrypted file names';
const BATCH = 200;
/** Rewriting a table blocks its readers, so for tables larger than this, the operator decides when to do it. */
const REWRITE_BYTES_MAX = 64 * 1024 * 1024;
const REWRITE_LOCK_MS = 2_000;

const STATE: Statement = {
  name: 'media_names_state',
  text: `select finished_at is not null as is_finished from backfills where name = '${MARKER}'`,
  isRead: true,
};
const ENABLE: Statement = {
  name: 'media_names_enable',
  text: `insert into backfills (name, position) values ('${MARKER}', '00000000-0000-0000-0000-000000000000')
    on conflict (name) do nothing`,
};
const PLAINTEXT: Statement = {
  name: 'media_names_plaintext',
  text: `select media_id, name from media where name <> '' limit ${BATCH}`,
  isRead: true,
};
const ENCRYPT: Statement = {
  name: 'media_names_encrypt',
  text: `update media set name = '', encrypted_name = $2 where media_id = $1`,
};

export function createFileNameCipher(secret: Uint8Array): FieldCipher {
  const cipher = new FieldCipher();
  cipher.setSecret(new Uint8Array(hkdfSync('sha256', secret, '', 'parley.media.names.v1', 32)));
  return cipher;
}

export function decodeFileName(cipher: FieldCipher, row: Row): string {
  const encrypted = row['encrypted_name'];
  if (!(encrypted instanceof Uint8Array)) return readText(row, 'name');
  return String(cipher.open(readText(row, 'media_id'), encrypted));
}

export class NameEncryption {
  readonly #database: Database;
  readonly #sealer: FieldCipher;

  /** `secret` comes from the key file. */
  constructor(database: Database, secret: Uint8Array) {
    this.#database = database;
    this.#sealer = createFileNameCipher(secret);
  }

  /** Returns the values of the columns `name` and `encrypted_name` for the file with this UUID. */
  encode(uuid: string, name: string): readonly [string, Uint8Array | null] {
    return ['', name === '' ? null : this.#sealer.seal(uuid, name)];
  }

  decode(row: Row): string {
    return decodeFileName(this.#sealer, row);
  }

  /**
   * Encrypts the remaining plaintext names. Safe to interrupt and to run on several nodes.
   * Returns true (only once) if the table was too large to rewrite, in which case its free space may still contain
   * plaintext names.
   */
  async backfill(signal: AbortSignal): Promise<boolean> {
    await this.#database.query(ENABLE, []);
    const [state] = await this.#database.query(STATE, []);
    for (let found = BATCH; found === BATCH;) {
      if (signal.aborted) return false;
      const rows = await this.#database.query(PLAINTEXT, []);
      for (const row of rows) {
        const uuid = readText(row, 'media_id');
        await this.#database.query(ENCRYPT, [uuid, this.#sealer.seal(uuid, readText(row, 'name'))]);
      }
      found = rows.length;
    }
    return state?.['is_finished'] !== true && !(await this.#rewriteTable());
  }

  /** PostgreSQL keeps old row versions in its files until the table is rewritten. */
  #rewriteTable(): Promise<boolean> {
    return this.#database.session(async (session) => {
      const [size] = await session.run(`select pg_total_relation_size('media') as bytes`);
      const isSmall = Number(size?.['bytes']) <= REWRITE_BYTES_MAX;
      if (isSmall) {
        // A session that fails is closed, so the setting cannot leak into the pool.
        await session.run(`set lock_timeout = ${REWRITE_LOCK_MS}`);
        await session.run('vacuum (full, analyze) media');
        await session.run('reset lock_timeout');
      }
      await session.run('update backfills set finished_at = now() where name = $1', [MARKER]);
      return isSmall;
    });
  }
}
