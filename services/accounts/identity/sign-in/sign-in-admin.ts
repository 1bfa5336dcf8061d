/** Operator actions for managing how users sign in. */
import type { UserId } from '../../../../core/ids.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import type { PgFactors, FactorKind } from './pg-factors.ts';
import type { PgProviderLinks } from './sso/pg-provider-links.ts';
import type { PgSignIn } from './pg-sign-in.ts';

interface SignInAdminOptions {
  readonly store: PgSignIn;
  readonly accounts: PgAccounts;
  readonly factors: PgFactors;
  readonly links: PgProviderLinks;
}

/** A user's sign-in methods. */
export interface UserSignInMethods {
  /** Empty if the account does not have an email address. */
  readonly email: string;
  readonly hasPassword: boolean;
  /** True if the account is linked to the SSO provider. */
  readonly hasProvider: boolean;
  readonly factors: readonly FactorKind[];
}

export class SignInAdminService {
  readonly #options: SignInAdminOptions;

  constructor(options: SignInAdminOptions) {
    this.#options = options;
  }

  async getMethods(userId: UserId): Promise<UserSignInMethods> {
    const { store, accounts, factors } = this.#options;
    const [row] = await accounts.findAccounts([userId]);
    return {
      email: (await store.findEmail(userId)) ?? '',
      hasPassword: row !== undefined && row.passwordHash !== '',
      hasProvider: await store.hasProviderAccount(userId),
      factors: (await factors.listFactors(userId)).map(({ proof }) => proof.kind),
    };
  }

  /** Returns the number of factors removed. */
  async removeFactors(userId: UserId): Promise<number> {
    const { factors } = this.#options;
    const known = await factors.listFactors(userId);
    for (const { factorId } of known) await factors.removeFactor(userId, factorId);
    await factors.setRecoveryCodes(userId, []);
    return known.length;
  }

  /** Returns false if the account was not linked to the SSO provider. */
  async unlink(userId: UserId): Promise<boolean> {
    const { store, accounts, links } = this.#options;
    // Unlinking ends a lock, although the provider has confirmed neither the user nor a withheld role.
    const [row] = await accounts.findAccounts([userId]);
    if (row?.role !== 'admin') await links.revokeInvitations(userId);
    await links.endScheduled(userId);
    return store.unlinkProviderAccounts(userId);
  }
}
