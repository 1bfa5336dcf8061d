/** The rules that feature level `channelRules` adds: the rights of members and server admins, and name reservations. */
import { sameBytes, utf8 } from '../../core/bytes.ts';
import { CHANNEL_DEFAULTS } from '../../core/rules/channel-rules.ts';
import type { ConversationProperties, NameClaim } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { createRejection, type ApplyContext, type Rejection } from './apply-context.ts';
import { FEATURE_LEVEL } from './features.ts';
import { SETTINGS_BIT } from './header.ts';

type Change = Partial<ConversationProperties>;

/** The fields that decide whether, and under which name, the directory lists a conversation. Absent means unchanged. */
interface ListingChange {
  readonly name?: string | undefined;
  readonly channel?: boolean;
  readonly archived?: boolean;
  readonly closed?: boolean;
}

/** Adds the default rights if the change turns the conversation into a channel. */
export function withChannelDefaults({ live, settings }: ApplyContext, change: Change): Change {
  const isNew = change.channel === true && !live.header.isChannel;
  if (!isNew || settings.featureLevel < FEATURE_LEVEL.channelRules) return change;
  const { membersCanPin, membersCanSetTopic } = CHANNEL_DEFAULTS;
  return { membersCanPin, membersCanSetTopic, ...change };
}

/** Returns the role of the member at the cursor. In a channel, a server admin acts as one of its admins. */
export function getActingRole({ live, isServerAdmin }: ApplyContext): number {
  const { role } = live.member;
  return isServerAdmin && live.header.isChannel && role !== ROLE.owner ? ROLE.admin : role;
}

/** Whether the member at the cursor has a `MEMBER_RIGHT`. Guests have none, and neither do members who cannot post. */
export function hasMemberRight({ live: { header, member } }: ApplyContext, right: number): boolean {
  return (
    member.role === ROLE.member &&
    (header.memberRights & right) !== 0 &&
    (header.settings & SETTINGS_BIT.sendAdminsOnly) === 0
  );
}

/**
 * Rejects a change that lists a name which the proposer has not reserved, or whose reservation may have ended. Entries
 * in old logs have no claim, and are trusted.
 */
export function checkNameClaim(
  { live, settings, clockMs }: ApplyContext,
  claim: NameClaim | undefined,
  change: ListingChange,
): Rejection | undefined {
  if (claim === undefined || settings.featureLevel < FEATURE_LEVEL.channelRules) return undefined;
  const header = live.isCreated ? live.header : undefined;
  const { isChannel = false, isArchived = false, isClosed = false } = header ?? {};
  const { channel = isChannel, archived = isArchived, closed = isClosed } = change;
  if (!channel || archived || closed) return undefined;
  const stored =
    header?.bytes.subarray(header.at + header.nameOffset, header.at + header.pictureOffset) ??
    utf8('');
  const name = change.name === undefined ? stored : utf8(change.name);
  if (isChannel && !isArchived && !isClosed && sameBytes(name, stored)) return undefined;
  if (claim.untilMs === 0 || !sameBytes(name, utf8(claim.name)))
    return createRejection(
      'VERSION_CONFLICT',
      'the conversation changed while its name was being checked: try again',
    );
  return clockMs <= claim.untilMs
    ? undefined
    : createRejection(
        'VERSION_CONFLICT',
        "the reservation of the channel's name expired: try again, and check the servers' clocks if this continues",
      );
}
