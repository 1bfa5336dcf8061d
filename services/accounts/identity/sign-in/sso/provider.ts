/** The interface that this server needs from an SSO provider. */
import type { UserId } from '../../../../../core/ids.ts';

/** The provider's claims about the signed-in user. Omitted fields are ''. */
export interface ProviderUser {
  /** Identifies the provider and the user's account there. The provider never reassigns this identifier. */
  readonly subject: string;
  readonly username: string;
  readonly displayName: string;
  readonly email: string;
  /** True if the provider has verified that the address belongs to this user. */
  readonly isEmailVerified: boolean;
  /** Undefined if the provider omitted the list because it is too long, or because a refresh returned no profile. */
  readonly groups: readonly string[] | undefined;
  /**
   * The domain of the organization that manages the account, or '' for a personal account. Set only by a provider that
   * serves many organizations under one issuer (Google).
   */
  readonly hostedDomain?: string;
}

/** The result of a sign-in. */
export interface ProviderIdentity extends ProviderUser {
  /** When the user last entered credentials, on this server's clock. Undefined if the provider does not report it. */
  readonly authTimeMs?: number | undefined;
  readonly grant?: ProviderGrant | undefined;
}

/** Lets this server query the provider while the user is offline. */
export interface ProviderGrant {
  readonly refreshToken: string;
  /** The issuer and client ID that the token belongs to. */
  readonly client: string;
  readonly sub: string;
  readonly expireTimeMs?: number | undefined;
  /** True if the last renewal did not replace the token. */
  readonly isReusable?: boolean;
  /** True once UserInfo has listed the user's groups. A response without them then means that the user has none. */
  readonly hasUserInfoGroups?: boolean;
}

/** Stores a grant during its renewal, because the provider may accept each refresh token only once. */
export interface GrantStore {
  /** The provider may have replaced the refresh token with a token that was never stored. */
  readonly isInDoubt: boolean;
  setInDoubt(isInDoubt: boolean): Promise<void>;
  /** Also ends the doubt. */
  saveGrant(grant: ProviderGrant | undefined): Promise<void>;
}

/** `user` is undefined if the provider sent no claims. `unknown` means that a token in doubt was rejected. */
export type Renewal =
  | {
      readonly outcome: 'active';
      readonly user: ProviderUser | undefined;
      /** The groups are empty only because their claim is absent. */
      readonly omitsGroups?: boolean;
    }
  | { readonly outcome: 'rejected' }
  | { readonly outcome: 'unknown' }
  | { readonly outcome: 'unavailable'; readonly cause: string };

export interface CheckedProvider {
  canRenew(grant: ProviderGrant): boolean;
  /** Rejects only if the store does. */
  renew(grant: ProviderGrant, store: GrantStore): Promise<Renewal>;
  /** Returns the cause if the provider is unavailable or rejects the client secret. */
  findOutage(): Promise<string | undefined>;
}

/** The values that bind a provider's response to this specific sign-in. */
export interface ProviderSecrets {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

export interface PageOptions {
  /** Requests credentials even if the user has a session at the provider. */
  readonly forcesLogin?: boolean;
  /** Requests no refresh token. */
  readonly isOnline?: boolean;
}

/** The sign-in may succeed with `isOnline`. */
export class OfflineAccessError extends Error {
  override readonly name = 'OfflineAccessError';
}

/** A sign-in failure that needs the operator's attention. */
export interface ProviderFailure {
  readonly timeMs: number;
  readonly cause: string;
}

/** Syncs a signed-in user's groups with those at the provider. Completes within seconds and never rejects. */
export type SyncGroups = (
  userId: UserId,
  groups: readonly string[],
  options?: { readonly isRepeat: boolean },
) => Promise<void>;

export interface Provider {
  /** True if `forcesLogin` only shows an account chooser. */
  readonly hasOnlyAccountChooser?: boolean;
  /** Returns the URL to open. Rejects with BACKEND_UNAVAILABLE if the provider is unavailable. */
  page(returnUrl: string, secrets: ProviderSecrets, options?: PageOptions): Promise<string>;
  /**
   * `returnedUrl` is the URL that the provider redirected the user to, including its response. Rejects with
   * NOT_ADMITTED if the provider denied the sign-in, and with STEP_EXPIRED if the response has expired or does not
   * belong to this sign-in.
   */
  person(
    returnedUrl: string,
    secrets: ProviderSecrets,
    options?: PageOptions,
  ): Promise<ProviderIdentity>;
}
