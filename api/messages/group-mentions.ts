/**
 * Decides whom a `mention_group` entity mentions (docs/decisions/0093-user-groups.md). An entity that is not resolved
 * here is removed, so a client can never choose its users, and its text stays in the message.
 */
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import type { Address } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';
import { callIdentity, query, type Routine } from '../routines/routine.ts';
import { readMessageAt, UNREADABLE } from '../routines/read-message.ts';

interface MentioningSend extends Omit<Address, 'peer'> {
  readonly peer: Uint8Array | undefined;
  readonly content: Content | undefined;
  /** The sequence number of the edited message, or 0. */
  readonly changes: number;
}

/** The mentioned users, by user group ID. */
type Audiences = ReadonlyMap<string, readonly string[]>;
type Entity = NonNullable<NonNullable<Content['message']>['text']>['entities'][number];

/** The scope of `parley import`, whose messages record whom they mentioned. No token can have it. */
export const KEEPS_GROUP_MENTIONS = 'history';

/**
 * Returns the content with the users of each mentioned group, which are its members in this conversation. An edit keeps
 * the users of the groups that the message already mentions.
 */
export function* resolveGroupMentions(
  send: MentioningSend,
  caller: Caller,
  content: Content | undefined = send.content,
): Routine<Content | undefined> {
  // The sender of a first message may not be a member yet. The log rejects a send from anyone else who is not.
  const reader = { ...caller, user: NO_ID, device: NO_ID };
  const edited =
    send.changes > 0 ? yield* readMessageAt(send.conversation, send.changes, reader) : undefined;
  const audiences = new Map<string, readonly string[]>();
  // A forward must not gain mentions through an edit either.
  if (edited?.content?.message?.forwardOf) return setGroupMentions(content, audiences);
  if (edited?.senderUserId === caller.userId)
    for (const { userGroupId, userIds } of listGroupEntities(edited.content))
      audiences.set(userGroupId, userIds);
  const mentioned = new Set(listGroupEntities(content).map(({ userGroupId }) => userGroupId));
  const userGroupIds = [...mentioned].filter((id) => !audiences.has(id));
  if (userGroupIds.length > 0) {
    const { userGroups = [] } = yield* callIdentity('UserGroups.List', { userGroupIds }, caller);
    const candidates = new Set(userGroups.flatMap(({ userIds }) => userIds));
    candidates.delete(caller.userId);
    const members = new Set(yield* findMembers(send, [...candidates], reader));
    for (const { userGroupId, userIds } of userGroups)
      audiences.set(
        userGroupId,
        userIds.filter((id) => members.has(id)),
      );
  }
  return setGroupMentions(content, audiences);
}

/** Sets the users of each group mention, and removes the mentions of the groups that `audiences` lacks. */
export function setGroupMentions(
  content: Content | undefined,
  audiences: Audiences,
): Content | undefined {
  const original = content?.message ?? content?.edit?.message;
  if (content === undefined || original?.text === undefined) return content;
  const entities = original.text.entities.flatMap((entity) => {
    if (entity.type !== 'mention_group') return [entity];
    const userIds = audiences.get(entity.userGroupId);
    return userIds === undefined ? [] : [{ ...entity, userIds: [...userIds] }];
  });
  const message = { ...original, text: { ...original.text, entities } };
  return content.edit === undefined
    ? { ...content, message }
    : { ...content, edit: { ...content.edit, message } };
}

function listGroupEntities(content: Content | undefined): readonly Entity[] {
  const entities = (content?.message ?? content?.edit?.message)?.text?.entities ?? [];
  return entities.filter(({ type }) => type === 'mention_group');
}

function* findMembers(
  { conversation: key, conversationId, peer }: MentioningSend,
  userIds: string[],
  caller: Caller,
): Routine<readonly string[]> {
  if (userIds.length === 0) return [];
  // This message may create the direct conversation.
  if (peer !== undefined) return userIds.filter((id) => id === encodeId('usr', peer));
  try {
    const request = { conversationId, userIds };
    const { members } = yield* query({ method: 'Link.Members', key, caller, request });
    return members.map(({ userId }) => userId);
  } catch (error) {
    if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return [];
    throw error;
  }
}
