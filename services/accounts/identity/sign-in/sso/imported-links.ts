/** Opens an imported account at its user's first single sign-on (docs/decisions/0131-reaching-imported-accounts.md). */
import { ParleyError } from '../../../../../core/errors.ts';
import type { UserId } from '../../../../../core/ids.ts';
import { hashClaimCode, hashInviteCode } from '../../users/accounts.ts';
import type { PgAccounts } from '../../users/pg-accounts.ts';
import type { ClaimProof } from './pg-imported-links.ts';
import type { PgSignIn } from '../pg-sign-in.ts';
import { readClaimedUser } from '../../invitations/claim-codes.ts';
import { deriveUsername } from '../../users/imported-users.ts';
import { isEmail } from '../email.ts';
import type { ProviderUser } from './provider.ts';

interface LinkDependencies {
  readonly accounts: PgAccounts;
  readonly store: PgSignIn;
  readonly rules: { readonly oidcLink: string };
}

/** Returns `unproven` if the user seems to have an imported account but has no proof, and `none` for a newcomer. */
export async function linkImportedAccount(
  deps: LinkDependencies,
  user: ProviderUser,
  inviteCode: string,
): Promise<{ readonly userId: UserId } | 'unproven' | 'none'> {
  const { store, rules } = deps;
  const { subject, email } = user;
  const isVerified = user.isEmailVerified && isEmail(email);
  const link = async (
    userId: UserId,
    proof: ClaimProof,
  ): Promise<{ userId: UserId } | 'unproven'> => {
    const isLinked = await store.linkProviderAccount(subject, userId, (session) =>
      store.imported.verifyProof(session, userId, proof),
    );
    if (isLinked && isVerified) await store.setEmail(userId, email);
    return isLinked ? { userId } : 'unproven';
  };
  // By default, Entra ID sends the address only as the username.
  const matches = await store.imported.findByEmail(email || user.username);
  const invited = readClaimedUser(inviteCode);
  // A colleague's forwarded link must not separate users from their own accounts.
  if (invited !== undefined && (matches.length === 0 || matches.includes(invited)))
    return link(invited, {
      codeHash: hashClaimCode(invited, inviteCode),
      verifiedEmail: isVerified ? email : '',
    });
  const [match, other] = matches;
  if (match === undefined) return (await hasNamesake(deps, user, inviteCode)) ? 'unproven' : 'none';
  const canLink = rules.oidcLink === 'email' && isVerified && other === undefined;
  return canLink ? link(match, { email }) : 'unproven';
}

/** An export can lack addresses, or have outdated ones. A single-use sign-up link shows that the user really is new. */
async function hasNamesake(
  { accounts, store }: LinkDependencies,
  { username, email }: ProviderUser,
  inviteCode: string,
): Promise<boolean> {
  for (const name of [username, email].filter(Boolean)) {
    const row = await accounts.findByUsername(deriveUsername(name.replace(/@.*$/s, '')));
    if (row && (await store.imported.isAwaited(row.userId, hashInviteCode(inviteCode))))
      return true;
  }
  return false;
}

export function unprovenImportError(): ParleyError {
  return new ParleyError(
    'NOT_ADMITTED',
    'you seem to have an imported account that is not linked to this sign-in: open your invitation link, use your password, or ask your admin for a new invitation',
    { imported: 'unlinked' },
  );
}
