/** The interface for sign-in methods other than a plain password. Gateways translate it to their own protocols. */
import type { FactorKind } from '../adapters/pg-factors.ts';
import type { Caller, DeviceInput, Origin, SignInResult } from '../contract.ts';
import type { ForgotPasswordRequest, ResetRequest } from './password-reset.ts';
import type { SetEmailRequest } from './account-email.ts';
import type { AddFactorRequest, NewFactor } from './two-factor.ts';

/** The information that a sign-in page needs before the user is authenticated. */
export interface SignInMethods {
  readonly passwords: boolean;
  /** The SSO provider. `name` is its button label, or '' if the operator did not set one. */
  readonly provider?: { readonly name: string };
  /** True if the server can send email, such as password reset links. */
  readonly emails: boolean;
  /** New accounts need an email address in one of these domains. If empty, no address is required. */
  readonly signupDomains: readonly string[];
}

/** The provider's page to open in the browser. Use `ticket` to continue the sign-in afterward. */
export interface ProviderPage {
  readonly ticket: string;
  readonly url: string;
}

/** A passkey challenge, as JSON for the browser. */
export interface PasskeyChallenge {
  readonly ticket: string;
  readonly options: string;
}

/** Set only the fields that the step needs, and leave the others as ''. */
export interface ContinueRequest {
  readonly ticket: string;
  readonly returnedUrl: string;
  readonly inviteCode: string;
  readonly code: string;
  readonly passkey: string;
  readonly device?: DeviceInput;
}

/** The result of a completed sign-in. */
export interface Entered extends SignInResult {
  /** Recovery codes for a second factor that was set up during this sign-in. Shown only once. */
  readonly recoveryCodes: readonly string[];
}

export interface Factor {
  readonly factorId: string;
  readonly kind: FactorKind;
  readonly name: string;
  readonly createTimeMs: number;
  /** 0 if never used. */
  readonly useTimeMs: number;
}

/** The sign-in methods that are set up for the caller's account. */
export interface AccountSignInMethods {
  /** Empty if the account has no email address. */
  readonly email: string;
  readonly hasPassword: boolean;
  readonly factors: readonly Factor[];
  readonly recoveryCodesLeft: number;
}

/** Methods reject with ParleyErrors, as in IdentityService. */
export interface SignInService {
  getSignInMethods(): Promise<SignInMethods>;
  /** Rejects with BAD_FIELD if the return URL is a third-party page, or BACKEND_UNAVAILABLE if the provider is unavailable. */
  beginProvider(request: { readonly returnUrl: string }): Promise<ProviderPage>;
  beginPasskey(): Promise<PasskeyChallenge>;
  /**
   * Rejects with STEP_EXPIRED, CODE_WRONG, NOT_ADMITTED, SIGNUP_CLOSED or USERNAME_TAKEN. SECOND_FACTOR_REQUIRED means
   * that one more step is needed.
   */
  continueSignIn(request: ContinueRequest, origin: Origin): Promise<Entered>;
  /** Returns immediately, with the same result whether or not the account exists. */
  forgotPassword(request: ForgotPasswordRequest, origin: Origin): Promise<void>;
  /** Rejects with STEP_EXPIRED, WEAK_PASSWORD or SECOND_FACTOR_REQUIRED. */
  resetForgottenPassword(request: ResetRequest, origin: Origin): Promise<SignInResult>;

  getAccountMethods(caller: Caller): Promise<AccountSignInMethods>;
  /** Returns the ticket for confirming the code that was sent to the new address, or '' if the address was removed. */
  setEmail(caller: Caller, request: SetEmailRequest): Promise<string>;
  confirmEmail(
    caller: Caller,
    request: { readonly ticket: string; readonly code: string },
  ): Promise<void>;
  beginFactor(
    caller: Caller,
    request: { readonly kind: string; readonly password: string },
  ): Promise<NewFactor>;
  /** Returns recovery codes if this is the account's first factor. */
  addFactor(caller: Caller, request: AddFactorRequest): Promise<readonly string[]>;
  removeFactor(
    caller: Caller,
    request: { readonly factorId: string; readonly password: string },
  ): Promise<void>;
  /** Replaces all previous recovery codes. */
  regenerateRecoveryCodes(caller: Caller, password: string): Promise<readonly string[]>;
}
