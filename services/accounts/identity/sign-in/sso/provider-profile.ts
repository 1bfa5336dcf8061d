/** Copies a user's name and verified address from the identity provider. */
import type { Clock } from '../../../../../core/clock.ts';
import type { PgAccounts } from '../../users/pg-accounts.ts';
import type { PgProviderLinks } from './pg-provider-links.ts';
import type { PgSignIn } from '../pg-sign-in.ts';
import type { AccountRow } from '../../ports.ts';
import { isEmail } from '../email.ts';
import type { ProviderUser } from './provider.ts';

interface ProfileDependencies {
  readonly accounts: PgAccounts;
  readonly store: PgSignIn;
  readonly links: PgProviderLinks;
  readonly clock: Clock;
  readonly rules: { readonly passwords: 'on' | 'off' };
}

/** A user's own edit lasts until the provider's value changes. With passwords off, the provider's address always wins. */
export async function copyProfile(
  deps: ProfileDependencies,
  row: AccountRow,
  user: ProviderUser,
  isNewLink: boolean,
): Promise<AccountRow> {
  const { accounts, store, links, clock, rules } = deps;
  const { userId, version } = row;
  const { displayName } = user;
  const copied = await links.findProfile(userId);
  const isVerified = user.isEmailVerified || user.email === copied?.email;
  const email = isVerified && isEmail(user.email) ? user.email : '';
  if (email !== copied?.email || rules.passwords === 'off') {
    const current = await store.findEmail(userId);
    if (email !== '' && email !== current) await store.setEmail(userId, email);
    // The former address may have a new owner.
    if (email === '' && current !== undefined && current === copied?.email)
      await store.setEmail(userId, undefined);
  }
  // Version 0.5.0 did not record the copied name, so a profile that has changed since may hold the user's own name.
  const keepsName = copied === undefined && !isNewLink && version > 1 && row.displayName !== '';
  const isRenamed = !keepsName && !['', copied?.displayName, row.displayName].includes(displayName);
  const write = { userId, version, fields: { ...row, displayName }, timeMs: clock.nowMs() };
  const updated = isRenamed ? await accounts.updateProfile({ ...write, isRenamed: false }) : row;
  // After a concurrent edit, the next check copies the name.
  if (typeof updated === 'string') return row;
  if (email !== copied?.email || displayName !== copied.displayName)
    await links.setProfile(userId, { displayName, email });
  return updated;
}
