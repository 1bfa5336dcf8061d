/**
 * Runs all checks on a send before it is proposed: first the checks that the log cannot perform, then the operator's
 * custom rules, if any. If those rules reject the message, the rejection is also passed to the log as a veto, so that
 * retrying an earlier send still returns its original result.
 */
import { ParleyError, type Reason } from '../../core/errors.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import { findMentionedBlockers } from './blocked-mentions.ts';
import { checkContent } from './content.ts';
import type { Content, GatewayContext } from '../methods/contract.ts';
import { requireKeyUpdate } from '../encryption/encryption-rules.ts';
import { FEATURES } from '../methods/features.ts';
import { findPollProblem, readPollShape } from './poll.ts';
import { readMessageAt } from '../routines/read-message.ts';
import { findStoredReaction } from './reaction-forms.ts';
import { runCommand, type Routine } from '../routines/routine.ts';
import { prepareSend, type PreparedSend } from './send.ts';
import { resolveGroupMentions } from './group-mentions.ts';
import { callSendHook, refusedError } from './send-hook-calls.ts';
import { badField } from '../validation/field-errors.ts';
import { MENTIONS_MAX } from '../validation/limits.ts';
import { findVeto } from './send-veto.ts';
import { getVisibleContent } from './visible-fields.ts';
import { markServerAdmin } from '../../core/commands/command.ts';
import { overridePinRole } from '../roles/server-admins.ts';
import type { SendSource } from './send-paths.ts';

export interface SendDecision {
  readonly veto?: Reason | undefined;
  /** The error that the veto stands for. */
  readonly error?: ParleyError;
  /** The content that replaces the original. */
  readonly changed?: Content | undefined;
  /** True if `changed` differs from the original only in its group mentions or in being silent. */
  readonly isTextKept?: boolean;
  /** The shape of the poll that the send edits or votes on. */
  readonly targetShape?: number;
  readonly isServerAdmin?: boolean;
  /** The mentioned users who block the sender. */
  readonly blockers?: readonly Uint8Array[];
}

type TextMessage = NonNullable<Content['message']>;

/**
 * The reason code used to pass a rejection by the operator's rules through the log. Stored log entries use this code, and
 * replicas never return it for a send.
 */
const TRANSPORT: Reason = 'SCOPE_REQUIRED';

const PLAINTEXT_REJECTED =
  'this conversation is end-to-end encrypted and does not accept plaintext: ' +
  'send from the web client or the SDK with its `e2ee` option, or use an unencrypted conversation';

const POLL_REJECTED =
  "this server's rules do not allow the poll's wording: change it and try again";

/**
 * Returns false if the content needs no lookup, as for plain text. A path can then skip `checkSend`, provided that it
 * has checked the peer and has no send hook. Every new rule in `checkSend` needs its condition here.
 */
export function needsContentCheck(send: PreparedSend): boolean {
  return (
    send.forwardOf !== undefined ||
    send.mediaIds.length > 0 ||
    send.commit !== undefined ||
    send.isVariantReaction ||
    send.mentionsGroups ||
    send.mentionsUsers ||
    send.pollTarget > 0 ||
    send.content?.pin !== undefined
  );
}

/** Fails if a required lookup is unavailable. */
export function* checkSend(
  send: PreparedSend,
  caller: Caller,
  source: SendSource,
): Routine<SendDecision> {
  let decision = yield* applyRules(send, caller, source);
  if (send.mentionsGroups && decision.veto === undefined)
    decision = yield* checkGroupMentions(send, caller, decision);
  if ((send.mentionsUsers || send.mentionsGroups) && decision.veto === undefined) {
    const blockers = yield* findMentionedBlockers(decision.changed ?? send.content, caller);
    if (blockers.length > 0) decision = { ...decision, blockers };
  }
  if (send.pollTarget === 0) return decision;
  return { ...decision, targetShape: yield* readPollShape(send, caller) };
}

/** Adds the users of the mentioned groups. The groups may have grown since an earlier attempt, so a rejection is a veto. */
function* checkGroupMentions(
  send: PreparedSend,
  caller: Caller,
  decision: SendDecision,
): Routine<SendDecision> {
  const changed = yield* resolveGroupMentions(send, caller, decision.changed);
  try {
    send.checkChanged(changed);
  } catch {
    return toVeto(
      badField(
        'body',
        `is too large with the members of its user groups, or mentions more than ${MENTIONS_MAX} users: mention fewer groups`,
      ),
    );
  }
  return { changed, isTextKept: decision.changed === undefined };
}

function* applyRules(
  send: PreparedSend,
  caller: Caller,
  source: SendSource,
): Routine<SendDecision> {
  if (send.commit !== undefined) yield* requireKeyUpdate(send.commit);
  const { path, hasSendHook } = source;
  let attributed: SendDecision;
  try {
    attributed = yield* findVeto(send, caller, source);
    if (attributed.veto !== undefined) return attributed;
  } catch (error) {
    // A file did not pass the virus scan.
    if (error instanceof ParleyError && error.reason === 'MESSAGE_REFUSED') return toVeto(error);
    throw error;
  }
  if (send.content?.pin !== undefined)
    return {
      isServerAdmin: path.allowsAdminPins && (yield* overridePinRole(send.conversation, caller)),
    };
  const visible =
    send.content && path.callsSendHook && hasSendHook?.(caller) && getVisibleContent(send.content);
  if (visible && hasSendHook?.(caller, visible.kind)) {
    const verdict = yield* callSendHook(visible, send, caller);
    if (verdict.is === 'refuse') return toVeto(refusedError(verdict.text));
    const poll = send.content?.message?.poll;
    if (verdict.is === 'change' && poll && findPollProblem(poll, verdict.text) !== undefined)
      return toVeto(refusedError(POLL_REJECTED));
    if (verdict.is === 'change')
      return visible.body?.message === undefined
        ? toVeto(refusedError(''))
        : { changed: replaceText(send.content, verdict.text) };
  }
  return send.isVariantReaction ? { changed: yield* findStoredReaction(send, caller) } : attributed;
}

export function encodeDecidedSend(send: PreparedSend, decision: SendDecision): Uint8Array {
  const { veto, changed, targetShape, blockers, isServerAdmin = false } = decision;
  return markServerAdmin(send.command(veto, changed, targetShape, blockers), isServerAdmin);
}

/** Passes a rejection through the log, which reports whether an earlier attempt succeeded. */
export function toVeto(error: ParleyError): SendDecision {
  return { veto: TRANSPORT, error };
}

/** Returns the error that the sender receives in place of the log's result. */
export function toSenderError(
  decision: SendDecision,
  error: ParleyError,
  { content }: Pick<PreparedSend, 'content'>,
): ParleyError {
  if (error.reason === 'ENCRYPTION_MISMATCH' && content?.sealed === undefined)
    return new ParleyError(error.reason, PLAINTEXT_REJECTED);
  return explainVeto(error, decision.error);
}

/** Returns the decision's error if the log responded with its veto. */
export function explainVeto(error: ParleyError, cause: ParleyError | undefined): ParleyError {
  return cause !== undefined && error.reason === TRANSPORT ? cause : error;
}

/**
 * The sending device still shows the original text, so send an edit with the changed text to update it and all other
 * devices. Limitation: a device that edits a message by its outbox number is not notified.
 */
export function* notifySender(
  { content, conversation, conversationId }: PreparedSend,
  { changed, isTextKept, blockers }: SendDecision,
  {
    commit,
    caller,
    surroundings: context,
  }: {
    readonly commit: Commit;
    readonly caller: Caller;
    readonly surroundings: GatewayContext;
  },
): Routine<void> {
  const message = changed?.message ?? changed?.edit?.message;
  if (message === undefined || content === undefined || isTextKept === true) return;
  // Adding a forward's author leaves the text unchanged, and a poll cannot be edited.
  if (message.forwardUserId || message.poll !== undefined) return;
  const target = content.edit?.target ?? { sequence: commit.sequence, clientSeq: 0 };
  if (target.sequence === 0) return;
  // This could be a retry, and the sender may have edited the message since the first attempt. Don't overwrite that
  // edit.
  const now = yield* readMessageAt(conversation, target.sequence, caller);
  if (now?.editTimeMs !== (content.edit === undefined ? 0 : commit.timeMs)) return;
  const body = {
    ...content,
    message: undefined,
    edit: { target, message: toEditMessage(message), ifUnedited: false },
  };
  const request = { to: conversationId, outboxId: '', clientSeq: 0, after: 0, body };
  const edit = prepareSend({ ...request, clientMessageId: '' }, caller, {
    ...context,
    features: FEATURES,
  });
  yield* runCommand(edit.command(undefined, edit.mentionsGroups ? body : undefined, 0, blockers));
}

function toEditMessage(message: TextMessage): TextMessage {
  return { ...message, expireAfterMs: 0 };
}

/** Keeps formatting and mentions if the new text is the same length as the old text, for example when words are masked. */
function replaceText(content: Content | undefined, body: string): Content {
  const change = (message: TextMessage): TextMessage => {
    const isAsLong = message.text?.body.length === body.length;
    const entities = isAsLong ? (message.text?.entities ?? []) : [];
    // Clear the fallback, which would still contain the original text.
    return { ...message, text: { body, entities }, fallback: '' };
  };
  const { message, edit } = content ?? {};
  const changed = {
    ...(content as Content),
    ...(message === undefined ? {} : { message: change(message) }),
    ...(edit?.message === undefined ? {} : { edit: { ...edit, message: change(edit.message) } }),
  };
  checkContent(changed);
  return changed;
}
