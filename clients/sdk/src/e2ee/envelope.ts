/** The fields of an encrypted row that the server can read. */
import {
  hasMention,
  type ListedMentions,
  mentionsByName,
} from '../../../../core/portable/messages/mention-entities.ts';
import { isThreadOnly } from '../../../../core/portable/messages/thread-only.ts';
import type { Body, UserId } from '../protocol/contract.ts';
import { listMediaIds } from '../protocol/message-files.ts';

export const ENVELOPE = { scheme: 'parley.mls', version: 1, kind: 'app' } as const;

/** Returns the fields that the server needs in order to process the row. */
export function getEnvelopeFields(body: Body): Partial<NonNullable<Body['sealed']>> {
  const mediaIds = listMediaIds(body.message ?? body.edit?.message);
  const expireAfterMs = body.message?.expireAfterMs ?? 0;
  return {
    ...(body.message !== undefined && body.message.silent !== true ? { countable: true } : {}),
    ...(mediaIds.length > 0 ? { mediaIds } : {}),
    ...(expireAfterMs > 0 ? { expireAfterMs } : {}),
  };
}

/**
 * Returns the mentions that the server must know in order to notify the group's other members, or undefined if there are
 * none. A resent message has notified them already, and `@channel` has no effect in a thread.
 */
export async function listMentions(
  body: Body,
  listOtherMembers: () => Promise<readonly UserId[]>,
): Promise<ListedMentions | undefined> {
  const { text, silent, resendOf } = body.message ?? {};
  const hasMentions = text?.entities?.some(({ type }) => type.startsWith('mention'));
  if (hasMentions !== true || silent === true || resendOf !== undefined) return undefined;
  const mentionUserIds = (await listOtherMembers()).filter((user) => mentionsByName(text, user));
  const mentionAll = hasMention(text, 'mention_all') && !isThreadOnly(body);
  if (!mentionAll && mentionUserIds.length === 0) return undefined;
  return {
    ...(mentionUserIds.length > 0 && { mentionUserIds }),
    ...(mentionAll && { mentionAll }),
  };
}
