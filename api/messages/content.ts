/**
 * Validation rules for content. The broker never decodes content, so the gateway decodes it once, validates it here,
 * and attaches the metadata that the store needs to apply the send.
 */
import { EMPTY, utf8 } from '../../core/bytes.ts';
import { SEND_FLAG } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, ID_BYTES, parseId } from '../../core/ids.ts';
import { getMessageMediaIds } from '../../core/rules/message-media.ts';
import { BODY_KIND, type BodyKind } from '../../core/commands/row.ts';
import { isBlank } from '../../core/portable/text/text-cleanup.ts';
import { checkButtons } from './buttons.ts';
import { CONTENT_RULES } from '../validation/content-rules.ts';
import { checkFields } from '../validation/field-rule.ts';
import * as limits from '../validation/limits.ts';
import { checkPoll } from './poll.ts';
import { checkAttachment, checkLink, checkLinkPreview } from './reference-rules.ts';
import { badField, uneditableField } from '../validation/field-errors.ts';
import { toBroadcastFlag, toMentionBytes, type ContentFacts } from '../validation/content-facts.ts';
import type { Content } from '../methods/contract.ts';
import { checkEncryptedContent } from '../encryption/encrypted-content.ts';
import { splitsSurrogatePair } from '../validation/text-rules.ts';

type TextMessage = NonNullable<Content['message']>;
type Text = NonNullable<TextMessage['text']>;
type Entity = Text['entities'][number];
type Target = NonNullable<Content['delete']>['target'];

const KINDS = ['message', 'edit', 'delete', 'reaction', 'pin', 'sealed'] as const;

/** Rejects content that violates a rule, using the error reason for that rule. The size has already been checked. */
export function checkContent(content: Content | undefined): ContentFacts {
  if (content === undefined) throw badField('body', 'is required');
  checkFields(content, CONTENT_RULES.Content, 'body');
  const kinds = KINDS.filter((kind) => content[kind] !== undefined);
  if (kinds.length !== 1) throw badField('body', 'must have exactly one kind of content');
  if (content.message !== undefined) return getMessageFacts(content.message);
  if (content.edit !== undefined) return getEditFacts(content.edit);
  if (content.reaction !== undefined) return getReactionFacts(content.reaction);
  if (content.pin !== undefined) {
    checkFields(content.pin, CONTENT_RULES.Pin, 'body.pin');
    const facts = getTargetFacts(BODY_KIND.pin, content.pin.target, 'body.pin.target');
    return { ...facts, flags: facts.flags | toRemoveFlag(content.pin.op) };
  }
  if (content.sealed !== undefined) return checkEncryptedContent(content.sealed);
  return getTargetFacts(BODY_KIND.delete, content.delete?.target, 'body.delete.target');
}

function getMessageFacts(message: TextMessage): ContentFacts {
  const mentions = checkMessage(message, 'body.message');
  const flags =
    SEND_FLAG.countable |
    toBroadcastFlag(message, 'body.message') |
    (message.silent ? SEND_FLAG.silent : 0) |
    (mentions.all ? SEND_FLAG.mentionAll : 0);
  // Whether the message being replied to exists can only be checked against the log.
  const { replyTo: target, threadRoot } = message;
  const mediaIds = getMessageMediaIds(message);
  // Spreading optional fields would take V8's slow path.
  return {
    bodyKind: BODY_KIND.message,
    flags,
    target,
    threadRoot,
    mentions: mentions.users,
    mentionsGroups: mentions.hasGroups,
    expireAfterS: Math.ceil(message.expireAfterMs / 1000),
    forwardOf: decodeId('msg', message.forwardOf),
    mediaIds: mediaIds.length > 0 ? mediaIds : undefined,
  };
}

function getEditFacts(edit: NonNullable<Content['edit']>): ContentFacts {
  if (edit.message === undefined) throw badField('body.edit.message', 'is required');
  const mentions = checkMessage(edit.message, 'body.edit.message');
  // An edit cannot change the message's expiry.
  if (edit.message.expireAfterMs !== 0) throw uneditableField('body.edit.message.expireAfterMs');
  if (edit.message.forwardUserId) throw uneditableField('body.edit.message.forwardUserId');
  if (edit.message.origin !== undefined) throw uneditableField('body.edit.message.origin');
  // Votes refer to options by position, so an edit cannot supply options.
  if (edit.message.poll !== undefined) throw uneditableField('body.edit.message.poll');
  const facts = getTargetFacts(BODY_KIND.edit, edit.target, 'body.edit.target');
  const mediaIds = getMessageMediaIds(edit.message);
  // A message that references files is later looked up by its sequence number.
  if (mediaIds.length > 0 && (edit.target?.clientSeq ?? 0) > 0)
    throw badField('body.edit.target', 'requires a sequence if the edit has attachments');
  const mentionsGroups = mentions.hasGroups;
  // The edit keeps the users of the message's group mentions, which requires reading that message.
  if (mentionsGroups && (edit.target?.clientSeq ?? 0) > 0)
    throw badField('body.edit.target', 'requires a sequence if the edit mentions a user group');
  const flags =
    facts.flags | SEND_FLAG.replacesMentions | (mentions.all ? SEND_FLAG.mentionAll : 0);
  return {
    ...facts,
    flags,
    mentions: mentions.users,
    mentionsGroups,
    forwardOf: decodeId('msg', edit.message.forwardOf),
    mediaIds: mediaIds.length > 0 ? mediaIds : undefined,
  };
}

function getReactionFacts(reaction: NonNullable<Content['reaction']>): ContentFacts {
  checkFields(reaction, CONTENT_RULES.Reaction, 'body.reaction');
  if (/\s/u.test(reaction.emoji))
    throw new ParleyError('BAD_TEXT', 'an emoji must not contain whitespace', {
      field: 'body.reaction.emoji',
    });
  const facts = getTargetFacts(BODY_KIND.reaction, reaction.target, 'body.reaction.target');
  const emoji = utf8(reaction.emoji);
  const mentions = new Uint8Array(Math.ceil(emoji.length / ID_BYTES) * ID_BYTES);
  mentions.set(emoji);
  return { ...facts, flags: facts.flags | toRemoveFlag(reaction.op), mentions };
}

function toRemoveFlag(op: string): number {
  return op === 'remove' ? SEND_FLAG.remove : 0;
}

function getTargetFacts(bodyKind: BodyKind, target: Target, field: string): ContentFacts {
  if (target === undefined) throw badField(field, 'is required');
  const { sequence, clientSeq } = target;
  if (sequence < 0 || clientSeq < 0 || sequence > 0 === clientSeq > 0)
    throw badField(field, 'requires either a sequence or a clientSeq');
  return {
    bodyKind,
    flags: clientSeq > 0 ? SEND_FLAG.targetIsClientSeq : 0,
    target: clientSeq > 0 ? clientSeq : sequence,
    mentions: EMPTY,
  };
}

interface Mentions {
  readonly users: Uint8Array;
  readonly all: boolean;
  readonly hasGroups: boolean;
}

const NO_MENTIONS: Mentions = { users: EMPTY, all: false, hasGroups: false };

function checkMessage(message: TextMessage, field: string): Mentions {
  const { text, attachments, custom } = message;
  const hasText = !isBlank(text?.body ?? '');
  if (!hasText && attachments.length === 0 && custom === undefined)
    throw new ParleyError('BAD_TEXT', `${field} must not be empty`, { field });
  checkFields(message, CONTENT_RULES.TextMessage, field);
  for (const [i, attachment] of attachments.entries())
    checkAttachment(attachment, `${field}.attachments[${i}]`);
  if (custom !== undefined) checkFields(custom, CONTENT_RULES.Custom, `${field}.custom`);
  if (message.card !== undefined) checkLinkPreview(message.card, `${field}.card`);
  checkButtons(message.buttons, hasText, `${field}.buttons`);
  if (message.poll !== undefined) checkPoll(message.poll, message, `${field}.poll`);
  if (message.origin !== undefined)
    checkFields(message.origin, CONTENT_RULES.Origin, `${field}.origin`);
  return text === undefined ? NO_MENTIONS : checkBody(text, `${field}.text`);
}

function checkBody(text: Text, field: string): Mentions {
  checkFields(text, CONTENT_RULES.Text, field);
  if (text.entities.length === 0) return NO_MENTIONS;
  const users = new Set<string>();
  let all = false;
  let groups = 0;
  for (const [i, entity] of text.entities.entries()) {
    checkEntity(entity, text.body, `${field}.entities[${i}]`);
    if (entity.type === 'mention') users.add(entity.userId);
    if (entity.type === 'mention_all') all = true;
    if (entity.type !== 'mention_group') continue;
    if (++groups > limits.GROUP_MENTIONS_MAX)
      throw badField(
        `${field}.entities`,
        `must not mention user groups more than ${limits.GROUP_MENTIONS_MAX} times`,
      );
    for (const userId of entity.userIds) users.add(userId);
  }
  if (users.size > limits.MENTIONS_MAX)
    throw badField(`${field}.entities`, `must not mention more than ${limits.MENTIONS_MAX} users`);
  return { users: toMentionBytes(users), all, hasGroups: groups > 0 };
}

function checkEntity(entity: Entity, body: string, field: string): void {
  const { type, offset, length, userId, url } = entity;
  checkFields(entity, CONTENT_RULES.Entity, field);
  if (offset < 0 || length < 1 || offset + length > body.length)
    throw badField(field, 'is outside the text');
  if (splitsSurrogatePair(body, offset) || splitsSurrogatePair(body, offset + length))
    throw badField(field, 'begins or ends inside a surrogate pair');
  if (entity.language && type !== 'pre')
    throw badField(`${field}.language`, 'is only allowed for code blocks');
  if (type === 'mention') parseId('usr', userId, `${field}.userId`);
  else if (userId !== '') throw badField(`${field}.userId`, 'is only allowed for mentions');
  if (type === 'mention_group') parseId('ugr', entity.userGroupId, `${field}.userGroupId`);
  else if (entity.userGroupId || entity.userIds?.length)
    throw badField(field, 'can have userGroupId and userIds only if it mentions a user group');
  if (type === 'channel') parseId('cnv', entity.conversationId, `${field}.conversationId`);
  else if (entity.conversationId)
    throw badField(`${field}.conversationId`, 'is only allowed for channel links');
  if (type === 'link') checkLink(url, `${field}.url`);
  else if (url !== '') throw badField(`${field}.url`, 'is only allowed for links');
}
