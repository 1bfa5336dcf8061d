/** Turns errors into messages for the user. */
import { ClientError, type Reason } from '@parley/sdk';
import { type Action, useAction as useSharedAction } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

export function describeReason(reason: Reason, detail: string = reason): string {
  if (reason === 'CONVERSATION_CLOSED') return strings.thisConversationIsReadOnly;
  if (reason === 'USERNAME_TAKEN') return strings.usernameTaken;
  return strings.reasons[reason] ?? strings.chatReasons[reason] ?? strings.requestFailed(detail);
}

export function describeError(error: unknown): string {
  const cause = error instanceof ClientError && error.metadata['cause'];
  if (cause === 'crypto_self_test') return strings.selfTestFailed;
  if (cause === 'secure_storage') return strings.secureStorageFailed;
  if (error instanceof ClientError) return describeReason(error.reason, error.message);
  return error instanceof Error ? error.message : String(error);
}

/** Tracks the progress and the error of an action that the user starts, and ignores a double tap. */
export function useAction(onError: (thrown: unknown) => string = describeError): Action<string> {
  return useSharedAction(onError);
}
