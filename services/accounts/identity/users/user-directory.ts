/**
 * Holds every account's decrypted names for the operator's user list. Names are encrypted at rest, so the database can
 * neither sort them nor find a part of one. Each use compares a digest of the stored names, so the result is never stale.
 */
import type { Database, Statement } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { readText } from '../../../../platform/database/rows.ts';
import { listSearchTexts } from '../profiles/pg-user-words.ts';
import { readNames } from './name-columns.ts';

export interface DirectoryEntry {
  /** In PostgreSQL's text format, which sorts in sign-up order. */
  readonly uuid: string;
  readonly searchTexts: readonly string[];
}

const DIGEST: Statement = {
  name: 'admin_users_digest',
  text: `select coalesce(encode(sha256(string_agg(
      coalesce(sealed, convert_to(concat_ws(' ', user_id, username, display_name), 'UTF8')), '' order by user_id)), 'hex'), '') as digest
    from users where kind <> 'deleted'`,
  isRead: true,
};
const NAMES: Statement = {
  name: 'admin_users_names',
  text: `select user_id, username, display_name, profile_pic_url, status_text, sealed from users
    where kind <> 'deleted' order by user_id`,
  isRead: true,
};

export class UserDirectory {
  readonly #database: Database;
  readonly #cipher: FieldCipher;
  #loaded: { readonly digest: string; readonly entries: readonly DirectoryEntry[] } | undefined;

  constructor(database: Database, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Sorted by name. The caller must check first that all accounts fit in memory. */
  async list(): Promise<readonly DirectoryEntry[]> {
    const [row = {}] = await this.#database.query(DIGEST, []);
    const digest = readText(row, 'digest');
    if (this.#loaded?.digest !== digest) this.#loaded = { digest, entries: await this.#load() };
    return this.#loaded.entries;
  }

  async #load(): Promise<readonly DirectoryEntry[]> {
    const collator = new Intl.Collator('en');
    return (await this.#database.query(NAMES, []))
      .map((row) => {
        const names = readNames(this.#cipher, row);
        const name = names.displayName || names.username;
        return { uuid: readText(row, 'user_id'), name, searchTexts: listSearchTexts(names) };
      })
      .sort((a, b) => collator.compare(a.name, b.name));
  }
}
