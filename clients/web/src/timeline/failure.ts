/** The part of a row that the server refused: the message itself, or its newest own change. */
import type { MessageRef, MessageRow } from '@parley/sdk';
import { sentenceOf } from '../text/reason-text.ts';
import { words } from '../words/words.ts';

export interface Failure {
  readonly ref: MessageRef;
  readonly text: string;
  readonly retryable: boolean;
  /** The message itself was refused, not a change of it. */
  readonly isSend: boolean;
}

export function failureOf(row: MessageRow): Failure | undefined {
  return failed(row.pending, true) ?? failed(row.change, false);
}

/** Refusals of the text itself: with another one the message may be sent. */
const TEXT_REFUSED: ReadonlySet<string> = new Set([
  'BAD_TEXT',
  'PAYLOAD_TOO_LARGE',
  'MESSAGE_REFUSED',
]);

/** Whether "Edit" can come to anything: on the server, or refused for a text that can be written anew. */
export function isEditable(row: MessageRow): boolean {
  if (!row.mine || row.deleted || row.content?.text === undefined) return false;
  const state = (row.pending ?? row.change)?.state.get();
  const reason = state?.is === 'FAILED' ? state.reason : '';
  return row.pending === undefined ? reason !== 'EDIT_WINDOW_PASSED' : TEXT_REFUSED.has(reason);
}

function failed(ref: MessageRef | undefined, isSend: boolean): Failure | undefined {
  const state = ref?.state.get();
  if (ref === undefined || state?.is !== 'FAILED') return undefined;
  const known = { ref, retryable: state.retryable, isSend };
  // These two say all: one was sent, and the other may have been.
  if (state.reason === 'CURSOR_TRUNCATED') return { ...known, text: words.lostByServer };
  if (state.reason === 'COMMIT_UNKNOWN') return { ...known, text: sentenceOf(state.reason) };
  const what = isSend ? words.notSent : words.notChanged;
  // The operator's own rules may say why.
  const why = state.reason === 'MESSAGE_REFUSED' ? state.metadata?.['text'] : '';
  return { ...known, text: `${what} ${why || sentenceOf(state.reason)}` };
}
