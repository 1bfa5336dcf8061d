/** Converts the credentials, contacts and reports of accounts to a new key. */
import {
  countRows,
  reencrypt,
  rehash,
  type RekeyRule,
} from '../../../platform/database/rekey-rules.ts';
import { readBytes, readId, readText, readUserId } from '../../../platform/database/rows.ts';
import { CONTEXTS } from './cipher-contexts.ts';
import { CLEAR_MAIL, IS_OPEN } from './invitations/pg-invite-queue.ts';

export const ACCOUNT_CLAIMS_REKEY: RekeyRule = (keys) => ({
  columns: {
    encrypted_email: reencrypt(keys, (row) => CONTEXTS.claimEmail(readUserId(row))),
    email_hash: rehash(keys),
    source_hash: 'unkeyed',
  },
});

export const APP_REVOCATIONS_REKEY: RekeyRule = (keys) => ({
  columns: { external_key: rehash(keys) },
});

export const BOT_URLS_REKEY: RekeyRule = (keys) => ({
  columns: { sealed: reencrypt(keys, (row) => CONTEXTS.botUrl(readUserId(row))) },
  prepare: async (source) => ({
    secrets: [
      {
        kind: 'signing secrets of bot URLs',
        count: await countRows(source, 'bot_urls'),
        action: 'Run "parley bot url" for each bot, and give the bot its new secret.',
      },
    ],
  }),
});

export const CONTACTS_REKEY: RekeyRule = (keys) => ({
  columns: {
    pair_key: rehash(keys),
    sealed: reencrypt(keys, (row) => CONTEXTS.contact(readBytes(row, 'pair_key'))),
  },
});

export const FACTORS_REKEY: RekeyRule = (keys) => ({
  columns: {
    key_hash: rehash(keys),
    sealed: reencrypt(keys, (row) => CONTEXTS.factor(readText(row, 'factor_id'))),
  },
  prepare: async (source) => ({
    secrets: [
      {
        kind: 'authenticator app secrets (2FA)',
        count: await countRows(source, "factors where kind = 'totp'"),
        action: 'Ask their users to remove the authenticator app in Settings and add it again.',
      },
    ],
  }),
});

export const PROVIDER_ACCOUNTS_REKEY: RekeyRule = (keys) => ({
  columns: {
    subject_hash: rehash(keys),
    encrypted_grant: reencrypt(keys, (row) => CONTEXTS.provider('grant', readUserId(row))),
    encrypted_profile: reencrypt(keys, (row) => CONTEXTS.provider('profile', readUserId(row))),
  },
  prepare: async (source) => ({
    secrets: [
      {
        kind: 'SSO refresh tokens',
        count: await countRows(source, 'provider_accounts where encrypted_grant is not null'),
        action: "Revoke the tokens of Parley's client at your identity provider.",
      },
    ],
  }),
});

export const RECOVERY_CODES_REKEY: RekeyRule = (keys) => ({
  columns: { code_hash: rehash(keys) },
  prepare: async (source) => ({
    secrets: [
      {
        kind: 'sets of 2FA recovery codes',
        count: await countRows(source, '(select distinct user_id from recovery_codes) sets'),
        action:
          'Ask their users to create new codes, because the old key allows guessing them offline.',
      },
    ],
  }),
});

export const REPORT_ACTS_REKEY: RekeyRule = (keys) => ({
  columns: {
    sealed: reencrypt(keys, (row) => CONTEXTS.reportAction(readId('rpt', row, 'report_id'))),
  },
});

export const REPORTS_REKEY: RekeyRule = (keys) => ({
  columns: {
    request_key: rehash(keys),
    sealed: reencrypt(keys, (row) => CONTEXTS.report(readId('rpt', row, 'report_id'))),
  },
});

export const SIGNUP_CODES_REKEY: RekeyRule = (keys) => ({
  columns: {
    code_hash: 'unkeyed',
    email_hash: rehash(keys),
    encrypted_email: reencrypt(keys, (row) =>
      CONTEXTS.invite('email', readBytes(row, 'code_hash')),
    ),
    encrypted_content: reencrypt(keys, (row) =>
      CONTEXTS.invite('content', readBytes(row, 'code_hash')),
    ),
  },
  // An email waits in this table with its link, so any old backup may contain the link.
  prepare: async (source) => {
    const { length } = await source.run(`update signup_codes set revoked_at = now(), ${CLEAR_MAIL}
      where (is_mailed or encrypted_email is not null) and ${IS_OPEN} returning 1`);
    const note = `The unused invitations that were emailed (${length}) are revoked, because the old backups may contain their links. Send them again.`;
    return { notes: length > 0 ? [note] : [] };
  },
});

export const SIGNUP_REQUESTS_REKEY: RekeyRule = (keys) => ({
  columns: {
    applicant_hash: rehash(keys),
    address_hash: rehash(keys),
    encrypted: reencrypt(keys, (row) => CONTEXTS.signupRequest(readText(row, 'request_id'))),
  },
});

export const USER_MAILS_REKEY: RekeyRule = (keys) => ({
  columns: {
    address_hash: rehash(keys),
    sealed: reencrypt(keys, (row) => CONTEXTS.email(readText(row, 'user_id'))),
  },
});

export const WORKSPACE_PROFILE_REKEY: RekeyRule = (keys) => ({
  columns: { encrypted: reencrypt(keys, (row) => CONTEXTS.workspace(readText(row, 'field'))) },
});
