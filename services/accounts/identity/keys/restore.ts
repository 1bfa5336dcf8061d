/** Restores the encryption keys of a returning account. */
import {
  type MergeRule,
  returnWithAccount,
  IS_TRUSTED,
} from '../../../../platform/database/restore-rules.ts';

export const ACCOUNT_KEYS_RULE: MergeRule = returnWithAccount(IS_TRUSTED);

export const VAULT_ENTRIES_RULE: MergeRule = returnWithAccount(
  `${IS_TRUSTED} and b.device_id is null`,
);
