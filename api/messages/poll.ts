/** Validates polls, and looks up the poll that an edit or a vote targets (docs/decisions/0096-poll-shapes.md). */
import { NO_ID } from '../../core/commands/command.ts';
import { toParleyError, TRANSIENT_REASONS } from '../../core/errors.ts';
import { toPollShape } from '../../core/commands/poll-shape.ts';
import { isBlank } from '../../core/portable/text/text-cleanup.ts';
import { parseVote, isNumberedInOrder } from '../../core/portable/messages/poll-votes.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Poll, TextMessage } from '../../proto/gen/parley/v1/content_pb.ts';
import { CONTENT_RULES } from '../validation/content-rules.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { badField } from '../validation/field-errors.ts';
import { checkFields } from '../validation/field-rule.ts';
import type { Routine } from '../routines/routine.ts';
import { readMessageAt } from '../routines/read-message.ts';

export function checkPoll(
  poll: Plain<Poll>,
  { text, origin }: Plain<TextMessage>,
  field: string,
): void {
  checkFields(poll, CONTENT_RULES.Poll, field);
  if (poll.options.length < 2) throw badField(`${field}.options`, 'must have at least 2 items');
  if ([poll.question, ...poll.options].some((part) => isBlank(part)))
    throw badField(field, 'must not have a blank question or option');
  const problem = findPollProblem(poll, text?.body ?? '', origin !== undefined);
  if (problem !== undefined) throw badField(field, problem);
}

/**
 * The text must repeat the poll, because search, reports, the send hook and clients without polls read only the text.
 * Users of those clients vote by the numbers in the text, so those must match too, except in imported history.
 */
export function findPollProblem(
  { question, options }: Plain<Poll>,
  body: string,
  isImported: boolean = false,
): string | undefined {
  if (![question, ...options].every((part) => body.includes(part)))
    return 'requires a text that contains the question and every option';
  return isNumberedInOrder(body, options) || isImported
    ? undefined
    : 'requires a text in which each line that starts with a keycap emoji has the option with that number';
}

/** Returns the sequence of the message that the content edits or votes on, or 0. */
export function getPollTarget(content: Content | undefined): number {
  const reaction = content?.reaction;
  const change = reaction !== undefined && parseVote(reaction.emoji) > 0 ? reaction : content?.edit;
  return change?.target?.sequence ?? 0;
}

/** Reads with a service's access, because the sender may have hidden the message. The broker authorizes the send. */
export function* readPollShape(
  send: { readonly conversation: Uint8Array; readonly pollTarget: number },
  caller: Caller,
): Routine<number> {
  const service = { ...caller, user: NO_ID, device: NO_ID };
  try {
    const target = yield* readMessageAt(send.conversation, send.pollTarget, service);
    return toPollShape(target?.content?.message?.poll);
  } catch (error) {
    const { reason } = toParleyError(error);
    if (TRANSIENT_REASONS.has(reason) || reason === 'OVERLOADED' || reason === 'DEADLINE')
      throw error;
    // An error about the conversation or its rows is left to the broker, which first checks the sender's access.
    return 0;
  }
}
