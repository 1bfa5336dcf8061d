/** Validates the sign-in form's values before they are sent, and maps server errors to form errors. */
import { EMAIL, USERNAME } from '@parley/sdk/internal';
import {
  getInvalidField,
  getMetadata,
  formatOperatorHint,
  getSuggestedFix,
  describePasswordError,
  getReason,
  describeReason,
} from '@parley/react/internal/text/reason-text.ts';
import { countCodePoints } from '@parley/sdk/portable/text/text-cleanup';
import { PASSWORD_MIN, PASSWORD_MAX } from '@parley/sdk/portable/limits';
import { strings } from '../i18n/strings.ts';

export interface SignInValues {
  readonly mode: 'sign-in' | 'sign-up';
  readonly username: string;
  readonly password: string;
  readonly displayName: string;
  /** Undefined if the form does not have this field. */
  readonly inviteCode?: string | undefined;
  /** The group of the invitation in the code field. */
  readonly groupCode?: string | undefined;
  readonly email?: string | undefined;
  /** An address that is verified after the account exists, so that a lost email cannot prevent the sign-up. */
  readonly optionalEmail?: string | undefined;
}

export interface FormError {
  readonly field?: 'username' | 'password' | 'inviteCode' | 'email';
  readonly text: string;
}

export function validateForm({
  mode,
  username,
  password,
  inviteCode,
  optionalEmail,
  email = optionalEmail,
}: SignInValues): FormError | undefined {
  if (mode === 'sign-up' && inviteCode === '')
    return { field: 'inviteCode', text: strings.typeCode };
  if (mode === 'sign-up' && email !== undefined && !EMAIL.test(email))
    return { field: 'email', text: strings.badEmail };
  if (mode === 'sign-in' && username.includes('@')) {
    if (!EMAIL.test(username)) return { field: 'username', text: strings.badEmail };
  } else if (!USERNAME.test(username)) return { field: 'username', text: strings.badUsername };
  const count = countCodePoints(password);
  if (mode === 'sign-in' && count === 0) return { field: 'password', text: strings.typePassword };
  if (mode === 'sign-up' && (count < PASSWORD_MIN || count > PASSWORD_MAX))
    return { field: 'password', text: describeReason('WEAK_PASSWORD') };
  return undefined;
}

/** Returns undefined unless the error is about the approval of a sign-up, or by the identity provider. */
export function describeApproval(error: unknown): string | undefined {
  const { approval = '', limit = '', sso } = getMetadata(error);
  if (sso) return strings.signInSso;
  return approval === 'full' ? strings.approvalsFull(limit) : strings.approvalStates[approval];
}

/** Returns undefined unless the error is a rate limit that lasts longer than a minute. */
export function describeLongWait(error: unknown): string | undefined {
  if (getReason(error) !== 'RATE_LIMITED') return undefined;
  const minutes = Math.ceil(((error as { retryAfterMs?: number }).retryAfterMs ?? 0) / 60_000);
  return minutes > 1 ? strings.tooManyAttempts(minutes) : undefined;
}

/** Returns the error to show when the server rejects the form. */
export function toFormError(error: unknown, entry: SignInValues): FormError {
  const reason = getReason(error);
  const fix = getSuggestedFix(error);
  if (reason === 'ORIGIN_DENIED' && fix !== undefined)
    return { text: `${strings.originDenied} ${formatOperatorHint(fix)}` };
  const text =
    describeApproval(error) ??
    describeLongWait(error) ??
    describeReason(reason ?? 'BACKEND_UNAVAILABLE');
  if (reason === 'USERNAME_TAKEN') return { field: 'username', text };
  if (getInvalidField(error) === 'email')
    return {
      field: 'email',
      text: 'domains' in getMetadata(error) ? strings.wrongDomain : strings.badEmail,
    };
  if (reason === 'WEAK_PASSWORD') return { field: 'password', text: describePasswordError(error) };
  if (reason === 'SIGNUP_CLOSED' && getInvalidField(error) === 'inviteCode') {
    const isMissing = (entry.inviteCode ?? '') === '';
    return {
      field: 'inviteCode',
      text: isMissing ? strings.codeMissing : strings.codeUnknown,
    };
  }
  return { text };
}
