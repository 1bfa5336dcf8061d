/** Pure functions that build the sentences for service rows. The caller supplies the names. */
import type { ServiceRow } from '../../message-interface.ts';
import type { MemberChange } from '../../protocol/contract.ts';
import { SYSTEM_USER_ID } from '../../protocol/ids.ts';

type Names = readonly string[];

/** The messages that each client's catalog must have. */
export interface ServiceStrings {
  groupCreated(isChannel: boolean): string;
  made(by: string, name: string, isChannel: boolean): string;
  changedVisibility(by: string, isPublic: boolean, isChannel: boolean): string;
  changedArchive(by: string, isArchived: boolean, isChannel: boolean): string;
  changedTopic(by: string, topic: string): string;
  timerChanged(by: string, time: string): string;
  turnedOnEncryption(who: string): string;
  readonly reopened: string;
  renamed(name: string, isChannel: boolean): string;
  groupChanged(field: string, isChannel: boolean): string;
  safetyChanged(who: Names): string;
  readonly securedFromHere: string;
  readersAdded(who: Names): string;
  more(count: number): string;
  added(by: string, who: Names): string;
  joined(who: Names): string;
  left(who: Names): string;
  removed(by: string, who: Names): string;
  roleGiven(who: Names, role: string): string;
}

interface Wording {
  readonly strings: ServiceStrings;
  readonly nameOf: (userId: string) => string;
  readonly formatTimer: (durationMs: number) => string;
}

export function describeServiceRow(row: ServiceRow, wording: Wording, isChannel: boolean): string {
  return capitalize(buildSentence(row, wording, isChannel));
}

export function getNamedUsers(row: ServiceRow): string[] {
  const named = [
    row.channelChange?.by,
    row.created?.by,
    row.member?.by,
    row.timer?.by,
    row.encryptedBy,
    ...(row.member?.userIds ?? []).slice(0, SERVICE_NAMES_MAX),
    ...(row.secured?.changed ?? []).slice(0, SERVICE_NAMES_MAX),
    ...(row.secured?.added ?? []).slice(0, SERVICE_NAMES_MAX),
  ];
  return named.filter((id) => id !== undefined);
}

function buildSentence(row: ServiceRow, wording: Wording, isChannel: boolean): string {
  const { strings, nameOf, formatTimer } = wording;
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
  if (row.member !== undefined) return formatMemberChange(row.member, wording);
  if (row.timer !== undefined) {
    const { by, durationMs } = row.timer;
    return strings.timerChanged(nameOf(by), durationMs > 0 ? formatTimer(durationMs) : '');
  }
  if (row.encryptedBy !== undefined) return strings.turnedOnEncryption(nameOf(row.encryptedBy));
  if (row.secured !== undefined) return formatSecured(row.secured, wording);
  if (row.reopened) return strings.reopened;
  if (row.update?.name !== undefined) return strings.renamed(row.update.name, isChannel);
  const [field = '', ...further] = row.update?.fields ?? [];
  return strings.groupChanged(further.length === 0 ? field : '', isChannel);
}

function formatSecured(
  { began, changed = [], added = [] }: NonNullable<ServiceRow['secured']>,
  wording: Wording,
): string {
  const { strings } = wording;
  const sentences = [
    ...(changed.length > 0 ? [strings.safetyChanged(listNames(changed, wording))] : []),
    ...(changed.length === 0 && (began === true || added.length === 0)
      ? [strings.securedFromHere]
      : []),
    ...(added.length > 0 ? [strings.readersAdded(listNames(added, wording))] : []),
  ];
  return sentences.map(capitalize).join('. ');
}

function capitalize(text: string): string {
  return text.charAt(0).toLocaleUpperCase() + text.slice(1);
}

/** The maximum number of users named in a sentence. The rest are shown as a count. */
export const SERVICE_NAMES_MAX = 4;

function listNames(ids: readonly string[], { strings, nameOf }: Wording): Names {
  const names = ids.map(nameOf);
  const rest = names.length - SERVICE_NAMES_MAX;
  return rest > 0 ? [...names.slice(0, SERVICE_NAMES_MAX), strings.more(rest)] : names;
}

function formatMemberChange(change: MemberChange, wording: Wording): string {
  const { strings, nameOf } = wording;
  const who = listNames(change.userIds ?? [], wording);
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
