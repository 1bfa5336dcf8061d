/** Determines whether the server rejected the message itself or this user's latest change to it. */
import type { MessageRef, MessageRow } from '@parley/sdk';
import { describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { describeLimit } from '../text/limit-text.ts';

export interface Failure {
  readonly ref: MessageRef;
  readonly text: string;
  readonly retryable: boolean;
  /** True if the message itself was rejected, rather than a change to it. */
  readonly isSend: boolean;
}

export function getFailure(row: MessageRow): Failure | undefined {
  return toFailure(row.pending, true) ?? toFailure(row.change, false);
}

function toFailure(ref: MessageRef | undefined, isSend: boolean): Failure | undefined {
  const state = ref?.state.get();
  if (ref === undefined || state?.is !== 'FAILED') return undefined;
  const known = { ref, retryable: state.retryable, isSend };
  // These two errors do not need a prefix, because in the first case the message was sent, and in the second it may
  // have been.
  if (state.reason === 'CURSOR_TRUNCATED') return { ...known, text: strings.lostByServer };
  if (state.reason === 'COMMIT_UNKNOWN') return { ...known, text: describeReason(state.reason) };
  const what = isSend ? strings.notSent : strings.notChanged;
  if (state.metadata?.['cause'] === 'history_unavailable')
    return { ...known, text: `${what} ${strings.olderUnavailable}` };
  const cause = state.metadata?.['cause'] ?? '';
  // The SDK marks this as final, so that no program resends it without asking.
  if (cause === 'not_encrypted')
    return { ...known, retryable: true, text: `${what} ${strings.resendUnencrypted}` };
  if (cause === 'keys_unavailable') return { ...known, text: `${what} ${strings.keysUnavailable}` };
  const fileText = strings.fileCauses[cause];
  const isTemporary = cause === 'scan_failed' || state.reason === 'BACKEND_UNAVAILABLE';
  if (fileText !== undefined)
    return { ...known, retryable: isTemporary, text: `${what} ${fileText}` };
  // The operator's custom rules may provide a reason.
  const why = state.reason === 'MESSAGE_REFUSED' ? state.metadata?.['text'] : '';
  return {
    ...known,
    text: `${what} ${describeLimit(state) ?? (why || describeReason(state.reason))}`,
  };
}
