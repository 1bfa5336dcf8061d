/** The queries that match single sign-on identities with imported accounts. */
import type { UserId } from '../../../../../core/ids.ts';
import type {
  Database,
  DatabaseSession,
  Statement,
} from '../../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../../platform/database/field-cipher.ts';
import { readBytes, readUserId, toUuid } from '../../../../../platform/database/rows.ts';
import { decryptClaimEmail, HAS_IMPORTED_ID, IS_UNCLAIMED } from '../../invitations/pg-claims.ts';
import { hashEmail, IS_USABLE } from '../../invitations/pg-invite-queue.ts';

/** The account's invitation code, or an address that the provider has verified. */
export type ClaimProof =
  { readonly codeHash: Uint8Array; readonly verifiedEmail: string } | { readonly email: string };

const IS_UNLINKED = `kind = 'person' and external_key is null
  and (${HAS_IMPORTED_ID} or exists (select from account_claims c where c.user_id = users.user_id))
  and not exists (select from provider_accounts p where p.user_id = users.user_id)`;
/** A verified address replaces the imported one. Disabling a claimed account frees its address. */
const FIND_BY_EMAIL: Statement = {
  name: 'imported_links_by_email',
  text: `select user_id from users where ${IS_UNLINKED} and (suspended_at is null or password_hash = '')
    and user_id in (select user_id from user_mails where address_hash = $1
      union select user_id from account_claims c where email_hash = $1
        and not exists (select from user_mails m where m.user_id = c.user_id))
    limit 100`,
  isRead: true,
};
const IS_AWAITED: Statement = {
  name: 'imported_links_awaited',
  text: `select user_id from users where user_id = $1 and ${IS_UNLINKED} and suspended_at is null
    and not exists (select from signup_codes s
      where code_hash = $2 and uses = 1 and ${IS_USABLE})`,
  isRead: true,
};
const LIST_UNHASHED: Statement = {
  name: 'imported_links_unhashed',
  text: `select user_id, encrypted_email from account_claims
    where email_hash is null and length(encrypted_email) > 0 limit 200`,
};
const SET_HASHES: Statement = {
  name: 'imported_links_set_hashes',
  text: `update account_claims c set email_hash = given.hash
    from unnest($1::uuid[], $2::bytea[], $3::bytea[]) as given (user_id, email, hash)
    where c.user_id = given.user_id and c.encrypted_email = given.email`,
};
/** An account that was unlinked from its provider can still have other credentials. */
const HAS_NO_CREDENTIALS = `select user_id from users where user_id = $1 and ${IS_UNCLAIMED}
  and not exists (select from sessions s where s.user_id = $1 and s.revoked_at is null)
  and not exists (select from factors f where f.user_id = $1)
  and not exists (select from user_mails m where m.user_id = $1)`;
const LOCK_CLAIM =
  'select encrypted_email, is_confirmed from account_claims where user_id = $1 for update';
const LOCK_CODES = `select uses_left = 0 as is_used, is_mailed, code_hash = $2 and ${IS_USABLE} as is_given
  from signup_codes where user_id = $1 for update`;

export class PgImportedLinks {
  readonly #database: Pick<Database, 'query'>;
  readonly #cipher: FieldCipher;

  constructor(database: Pick<Database, 'query'>, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  /** Returns the imported accounts with this address that have no provider. A match is no proof of ownership. */
  async findByEmail(email: string): Promise<readonly UserId[]> {
    await this.#hashOlderAddresses();
    const rows = await this.#database.query(FIND_BY_EMAIL, [hashEmail(this.#cipher, email)]);
    return rows.map((row) => readUserId(row));
  }

  /** Whether the account is imported, enabled and without a provider. False if the hash is of a single-use sign-up code. */
  async isAwaited(userId: UserId, inviteHash: Uint8Array): Promise<boolean> {
    return (await this.#database.query(IS_AWAITED, [toUuid('usr', userId), inviteHash])).length > 0;
  }

  /** The session must have locked the account. The result holds until its transaction ends. */
  async verifyProof(session: DatabaseSession, userId: UserId, proof: ClaimProof): Promise<boolean> {
    const id = toUuid('usr', userId);
    if ((await session.run(HAS_NO_CREDENTIALS, [id])).length === 0) return false;
    const [claim] = await session.run(LOCK_CLAIM, [id]);
    const codes = await session.run(LOCK_CODES, [id, 'codeHash' in proof ? proof.codeHash : null]);
    // Someone is setting the first password, and would share the account.
    if (codes.some((code) => code['is_used'] === true)) return false;
    const email = decryptClaimEmail(this.#cipher, userId, claim);
    if ('codeHash' in proof) {
      const code = codes.find((each) => each['is_given'] === true);
      const isForwarded =
        code?.['is_mailed'] === true && areColleagues(email ?? '', proof.verifiedEmail);
      return code !== undefined && !isForwarded;
    }
    if (email === undefined || claim?.['is_confirmed'] !== true) return false;
    return lowercaseAscii(email) === lowercaseAscii(proof.email);
  }

  /** Version 0.4.0 stored addresses without a hash. */
  async #hashOlderAddresses(): Promise<void> {
    for (;;) {
      const rows = await this.#database.query(LIST_UNHASHED, []);
      if (rows.length === 0) return;
      const emails = rows.map((row) => decryptClaimEmail(this.#cipher, readUserId(row), row));
      await this.#database.query(SET_HASHES, [
        rows.map((row) => toUuid('usr', readUserId(row))),
        rows.map((row) => readBytes(row, 'encrypted_email')),
        emails.map((email = '') => hashEmail(this.#cipher, email)),
      ]);
    }
  }
}

/** An address in another domain may be the same person's former one. */
function areColleagues(...emails: [string, string]): boolean {
  const [first, second] = emails.map((email) => lowercaseAscii(email).split('@'));
  return first?.at(-1) === second?.at(-1) && first?.[0] !== second?.[0];
}

/** Unicode case folding would turn the Kelvin sign into a k. */
function lowercaseAscii(text: string): string {
  return text.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
}
