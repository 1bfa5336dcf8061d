/** Restores the ways in which a returning account signs in. */
import {
  type MergeRule,
  merge,
  returnWithAccount,
  IS_TRUSTED,
} from '../../../../platform/database/restore-rules.ts';

/** Removes the SSO links of the users in $1. */
export const UNLINK_ACCOUNTS = 'delete from provider_accounts where user_id = any($1::uuid[])';

export const FACTORS_RULE: MergeRule = returnWithAccount(IS_TRUSTED);

/** The provider may have replaced a refresh token or disabled a user since the backup, so every check is due. */
export const PROVIDER_ACCOUNTS_RULE: MergeRule = merge((merged) => [
  ...returnWithAccount(IS_TRUSTED).build(merged),
  'update provider_accounts set is_grant_in_doubt = true where encrypted_grant is not null',
  'update provider_accounts set check_due_at = now() where check_due_at > now()',
]);

export const USER_MAILS_RULE: MergeRule = returnWithAccount(
  `${IS_TRUSTED} and not exists (select from user_mails t where t.address_hash = b.address_hash)`,
);
