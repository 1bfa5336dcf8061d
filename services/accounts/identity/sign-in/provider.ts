/** The interface that this server needs from an SSO provider. */
import type { UserId } from '../../../../core/ids.ts';
import type { ProviderSecrets } from './steps.ts';

/** The provider's claims about the signed-in user. Omitted fields are ''. */
export interface ProviderUser {
  /** Identifies the provider and the user's account there. The provider never reassigns this identifier. */
  readonly subject: string;
  readonly username: string;
  readonly displayName: string;
  readonly email: string;
  /** True if the provider has verified that the address belongs to this user. */
  readonly isEmailVerified: boolean;
  /** Undefined if the provider omitted the list because it is too long. */
  readonly groups: readonly string[] | undefined;
  /**
   * The domain of the organization that manages the account, or '' for a personal account. Set only by a provider that
   * serves many organizations under one issuer (Google).
   */
  readonly hostedDomain?: string;
}

/** A sign-in failure that needs the operator's attention. */
export interface ProviderFailure {
  readonly timeMs: number;
  readonly cause: string;
}

/** Syncs a signed-in user's groups with those at the provider. Completes within seconds and never rejects. */
export type SyncGroups = (userId: UserId, groups: readonly string[]) => Promise<void>;

export interface Provider {
  /** Returns the URL to open. Rejects with BACKEND_UNAVAILABLE if the provider is unavailable. */
  page(returnUrl: string, secrets: ProviderSecrets): Promise<string>;
  /**
   * `returnedUrl` is the URL that the provider redirected the user to, including its response. Rejects with
   * NOT_ADMITTED if the provider denied the sign-in, and with STEP_EXPIRED if the response has expired or does not
   * belong to this sign-in.
   */
  person(returnedUrl: string, secrets: ProviderSecrets): Promise<ProviderUser>;
}
