/** Pure functions that build the sentences for service rows. The caller supplies the names. */
import { type MemberChange, type ServiceRow, SYSTEM_USER_ID } from '@parley/sdk';
import { strings } from '../i18n/strings.ts';
import { formatTimer } from '../text/message-timer.ts';

export function formatServiceRow(
  row: ServiceRow,
  nameOf: (userId: string) => string,
  isChannel = false,
): string {
  return capitalize(buildSentence(row, nameOf, isChannel));
}

export function getNamedUsers(row: ServiceRow): string[] {
  const named = [
    row.channelChange?.by,
    row.created?.by,
    row.member?.by,
    row.timer?.by,
    row.encryptedBy,
    ...(row.member?.userIds ?? []).slice(0, NAMES_MAX),
    ...(row.secured?.changed ?? []).slice(0, NAMES_MAX),
    ...(row.secured?.added ?? []).slice(0, NAMES_MAX),
  ];
  return named.filter((id) => id !== undefined);
}

function buildSentence(
  row: ServiceRow,
  nameOf: (userId: string) => string,
  isChannel: boolean,
): string {
  if (row.created?.by === SYSTEM_USER_ID) return strings.groupCreated(isChannel);
  if (row.created !== undefined)
    return strings.made(nameOf(row.created.by), row.created.name, isChannel);
  if (row.channelChange !== undefined) {
    const { by, channel = false, archived = false, topic = '' } = row.channelChange;
    if (row.update?.fields.includes('channel'))
      return strings.changedVisibility(nameOf(by), channel, isChannel);
    if (row.update?.fields.includes('archived'))
      return strings.changedArchive(nameOf(by), archived, isChannel);
    return strings.changedTopic(nameOf(by), topic);
  }
  if (row.member !== undefined) return formatMemberChange(row.member, nameOf);
  if (row.timer !== undefined) {
    const { by, durationMs } = row.timer;
    return strings.timerChanged(nameOf(by), durationMs > 0 ? formatTimer(durationMs) : '');
  }
  if (row.encryptedBy !== undefined) return strings.turnedOnEncryption(nameOf(row.encryptedBy));
  if (row.secured !== undefined) return formatSecured(row.secured, nameOf);
  if (row.reopened) return strings.reopened;
  if (row.update?.name !== undefined) return strings.renamed(row.update.name, isChannel);
  const [field = '', ...further] = row.update?.fields ?? [];
  return strings.groupChanged(further.length === 0 ? field : '', isChannel);
}

function formatSecured(
  { began, changed = [], added = [] }: NonNullable<ServiceRow['secured']>,
  nameOf: (userId: string) => string,
): string {
  const sentences = [
    ...(changed.length > 0 ? [strings.safetyChanged(truncateNames(changed.map(nameOf)))] : []),
    ...(changed.length === 0 && (began === true || added.length === 0)
      ? [strings.securedFromHere]
      : []),
    ...(added.length > 0 ? [strings.readersAdded(truncateNames(added.map(nameOf)))] : []),
  ];
  return sentences.map(capitalize).join('. ');
}

function capitalize(text: string): string {
  return text.charAt(0).toLocaleUpperCase() + text.slice(1);
}

/** The maximum number of users named in a sentence. The rest are shown as a count. */
export const NAMES_MAX = 4;

function truncateNames(names: readonly string[]): readonly string[] {
  const rest = names.length - NAMES_MAX;
  return rest > 0 ? [...names.slice(0, NAMES_MAX), strings.more(rest)] : names;
}

function formatMemberChange(change: MemberChange, nameOf: (userId: string) => string): string {
  const who = truncateNames((change.userIds ?? []).map(nameOf));
  const by = change.by === undefined || change.by === SYSTEM_USER_ID ? '' : nameOf(change.by);
  switch (change.change ?? 'added') {
    case 'added':
      return strings.added(by, who);
    case 'joined':
      return strings.joined(who);
    case 'left':
      return strings.left(who);
    case 'removed':
      return strings.removed(by, who);
    case 'role':
      return strings.roleGiven(who, change.role ?? 'member');
  }
}
