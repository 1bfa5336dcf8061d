/** Renders a conversation for the server-side API. */
import { invariant } from '../../../core/invariant.ts';
import type { MemberProperty } from '../../../core/rules/property-locks.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type { DetailsAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Conversation } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { formatConversation } from './request-targets.ts';

export function toServerConversation({
  conversation,
  key,
}: Plain<DetailsAnswer>): Fields<Conversation> {
  invariant(conversation !== undefined, 'server-api.details-have-conversation');
  const { conversationId, kind } = conversation;
  const properties: { [P in MemberProperty]: Plain<Conversation>[P] } = {
    name: conversation.name,
    description: conversation.description,
    topic: conversation.topic,
    pictureMediaId: conversation.pictureMediaId,
    settings: conversation.settings,
    archived: conversation.archived,
    messageTimerMs: conversation.messageTimerMs,
    keepMs: conversation.keepMs,
    encryption: conversation.encryption,
    channel: conversation.channel,
    pins: conversation.pins,
    closed: conversation.closed,
  };
  return {
    ...properties,
    key: formatConversation({ key, conversationId }),
    conversationId,
    kind,
    type: conversation.type,
    custom: conversation.custom,
    lockedProperties: conversation.lockedProperties,
    memberCount: conversation.memberCount,
    head: conversation.head,
    createTimeMs: conversation.createTimeMs,
    updateTimeMs: conversation.updateTimeMs,
    etag: conversation.etag,
  };
}
