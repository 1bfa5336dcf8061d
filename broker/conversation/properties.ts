/** The channel flags, topic and message timer of a conversation, which are stored in its header (header.ts). */
import { text, utf8 } from '../../core/bytes.ts';
import type { Command, ConversationProperties } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';
import { FEATURE_LEVEL } from './features.ts';
import {
  MEMBER_RIGHT,
  PROPERTIES_BYTES,
  PROPERTY_BIT,
  SETTINGS_BIT,
  type HeaderCursor,
} from './header.ts';
import type { LiveConversation } from './live-conversation.ts';

type Change = Partial<ConversationProperties>;

/** Large enough for 250 code points. */
const TOPIC_BYTES_MAX = 1000;
/** The properties whose changes are announced in an update row. */
const ANNOUNCED = ['channel', 'archived', 'topic', 'messageTimerMs'] as const;
const NONE: ConversationProperties = {
  channel: false,
  archived: false,
  isDefault: false,
  topic: '',
  messageTimerMs: 0,
  membersCanPin: false,
  membersCanSetTopic: false,
};

export function readProperties(header: HeaderCursor): ConversationProperties {
  if (header.propertyBits === 0) return NONE;
  const topicAt = header.at + header.propertiesOffset + PROPERTIES_BYTES;
  return {
    channel: header.isChannel,
    archived: header.isArchived,
    isDefault: (header.propertyBits & PROPERTY_BIT.isDefault) !== 0,
    topic: header.hasPropertiesSection
      ? text(header.bytes.subarray(topicAt, header.at + header.controlsOffset))
      : '',
    messageTimerMs: header.messageTimerS * 1000,
    membersCanPin: (header.memberRights & MEMBER_RIGHT.pin) !== 0,
    membersCanSetTopic: (header.memberRights & MEMBER_RIGHT.topic) !== 0,
  };
}

/** Drops the properties that had no effect at the level of an old log, so that its replay has the same outcome. */
export function omitUnsupported({ settings }: ApplyContext, command: Command): Command {
  if (settings.featureLevel >= FEATURE_LEVEL.channelRules || !('properties' in command))
    return command;
  const { properties, ...supported } = command;
  if (settings.featureLevel < FEATURE_LEVEL.hardening) return supported;
  const { membersCanPin: _pin, membersCanSetTopic: _topic, ...known } = properties ?? {};
  return { ...command, properties: known };
}

export function checkProperties(
  { channel, topic = '' }: Change,
  isEncrypted: boolean,
): Rejection | undefined {
  if (isEncrypted && (channel === true || topic !== ''))
    return createRejection(
      'ENCRYPTION_MISMATCH',
      'an encrypted group cannot be a channel or have a topic: use an unencrypted group',
    );
  return utf8(topic).length > TOPIC_BYTES_MAX
    ? createRejection('BAD_TEXT', 'topic must be at most 250 characters', { field: 'topic' })
    : undefined;
}

/** Returns the names of the announced properties that changed. May move the member cursor. */
export function setProperties(live: LiveConversation, change: Change): string[] {
  const { header } = live;
  const before = readProperties(header);
  const after = { ...before, ...change };
  const topic = utf8(after.topic);
  const rights = after.channel
    ? (after.membersCanPin ? MEMBER_RIGHT.pin : 0) |
      (after.membersCanSetTopic ? MEMBER_RIGHT.topic : 0)
    : 0;
  const changesRights = before.channel && after.channel && rights !== header.memberRights;
  const hasSection = topic.length > 0 || after.messageTimerMs > 0 || rights !== 0;
  const offset = header.propertiesOffset;
  live.spliceHeader(
    offset,
    header.controlsOffset - offset,
    hasSection ? PROPERTIES_BYTES + topic.length : 0,
  );
  header.propertyBits =
    (header.propertyBits & (PROPERTY_BIT.controls | PROPERTY_BIT.deleted)) |
    (after.channel ? PROPERTY_BIT.channel : 0) |
    (after.archived ? PROPERTY_BIT.archived : 0) |
    (after.isDefault && after.channel && !after.archived ? PROPERTY_BIT.isDefault : 0) |
    (hasSection ? PROPERTY_BIT.section : 0);
  if (hasSection) {
    header.view.setUint32(header.at + offset, Math.ceil(after.messageTimerMs / 1000), true);
    header.view.setUint16(header.at + offset + 4, topic.length | rights, true);
    header.bytes.set(topic, header.at + offset + PROPERTIES_BYTES);
  }
  live.markHeaderDirty();
  if (after.channel && !before.channel) revealHistory(live);
  // Otherwise any member, or a link that a member created earlier, could admit users to the private group.
  if (before.channel && !after.channel) header.settings &= ~SETTINGS_BIT.addMembersToo;
  const changed = ANNOUNCED.filter((name) => before[name] !== after[name]);
  return changesRights ? [...changed, 'settings'] : changed;
}

/** Rejects a change to a conversation that is closed or archived. */
export function checkWritable(header: HeaderCursor): Rejection | undefined {
  if (header.isClosed) return createRejection('CONVERSATION_CLOSED', 'the conversation is closed');
  return header.isArchived
    ? createRejection(
        'CONVERSATION_CLOSED',
        'the conversation is archived: an owner or admin must unarchive it first',
      )
    : undefined;
}

/** Members who joined late would otherwise see less of a channel than a non-member can. Guests cannot preview channels. */
function revealHistory(live: LiveConversation): void {
  live.header.settings |= SETTINGS_BIT.historyAll;
  for (let slot = 0; slot < live.header.slotCount; slot++) {
    live.seekMember(slot);
    const { isPresent, role, historyFrom } = live.member;
    if (!isPresent || role === ROLE.guest || historyFrom <= 1) continue;
    live.member.historyFrom = 1;
    live.markMemberDirty(slot);
  }
}
