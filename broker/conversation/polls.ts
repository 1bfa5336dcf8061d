/** The rules for edits and reactions that target a poll (docs/decisions/0096-poll-shapes.md). */
import { text } from '../../core/bytes.ts';
import type { SendView } from '../../core/commands/command.ts';
import { getOptionCount, isMultipleChoice } from '../../core/commands/poll-shape.ts';
import type { RowView } from '../../core/commands/row.ts';
import { parseVote } from '../../core/portable/messages/poll-votes.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';
import { FEATURE_LEVEL } from './features.ts';
import { tallyReactions, unpadEmoji } from './reactions.ts';

/** Returns the shape of the poll that a send contains or targets, or 0. Rows from earlier versions have no shape. */
export function findPollShape(
  { settings }: ApplyContext,
  send: SendView,
  target?: RowView,
): number {
  if (settings.featureLevel < FEATURE_LEVEL.polls) return 0;
  return target?.pollShape || send.pollShape;
}

/** Whether a reaction adds or withdraws a vote, according to the gateway's lookup. */
export function isVote(context: ApplyContext, send: SendView): boolean {
  return findPollShape(context, send) !== 0 && parseVote(text(unpadEmoji(send.mentions))) > 0;
}

export function checkPollEdit(
  context: ApplyContext,
  send: SendView,
  target: RowView,
): Rejection | undefined {
  if (findPollShape(context, send, target) === 0) return undefined;
  return createRejection('BAD_FIELD', 'a poll cannot be edited: delete it and send a new poll', {
    field: 'body.edit.target',
  });
}

/** Validates a reaction that the member at the cursor adds. An import keeps the votes that its source accepted. */
export function checkVote(
  { isImported, live }: ApplyContext,
  shape: number,
  emoji: Uint8Array,
  reactions: Uint8Array,
): Rejection | undefined {
  const option = shape === 0 || isImported ? 0 : parseVote(text(emoji));
  if (option === 0) return undefined;
  const field = 'body.reaction.emoji';
  const options = getOptionCount(shape);
  if (option > options)
    return createRejection(
      'BAD_FIELD',
      `this poll has no option ${option}: vote for an option from 1 to ${options}`,
      { field },
    );
  const isMultiple = isMultipleChoice(shape);
  const earlier = tallyReactions(reactions, live.member.slot).find((kind) => {
    const voted = kind.me ? parseVote(kind.emoji) : 0;
    return isMultiple ? voted === option : voted > 0 && voted <= options;
  });
  if (earlier === undefined) return undefined;
  return createRejection(
    'BAD_FIELD',
    `you have already voted: remove your ${earlier.emoji} reaction first`,
    { field },
  );
}
