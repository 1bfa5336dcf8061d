/** The commands that make an imported conversation a group DM, and the signs of one that was imported as a group. */
import { EMPTY, sameBytes } from '../../core/bytes.ts';
import { COMMAND_KIND, NO_ID, type OpenGroupDmCommand } from '../../core/commands/command.ts';
import { encodeCommand } from '../../core/commands/command-codec.ts';
import { deriveGroupDm, GROUP_DM_MEMBERS_MAX, isGroupDmSize } from '../../core/rules/group-dm.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { deriveGroupRequestId } from './row-names.ts';

export interface ImportedGroupFacts {
  readonly key: Uint8Array;
  readonly creator: Uint8Array;
  /** The name and members that the import gave the group. */
  readonly name: string;
  readonly founders: readonly { readonly username: string; readonly displayName: string }[];
  readonly description: string;
}

export const NAME_SEPARATOR = ', ';
const SLACK_PURPOSE = 'Group messaging with: ';

/** Creates a group DM, or converts the group. Propose it with an origin time. */
export function encodeImportedGroupDm(
  key: Uint8Array,
  fields: Partial<Pick<OpenGroupDmCommand, 'caller' | 'users' | 'name' | 'alias'>> = {},
): Uint8Array {
  return encodeCommand({
    ...{ kind: COMMAND_KIND.openGroupDm, timeMs: 0, key, caller: NO_ID, users: [], name: '' },
    ...{ alias: EMPTY, isBlocked: false, hasKeys: false, ...fields },
  });
}

/** Makes `Conversations.OpenGroupDm` return `alias` for these users, unless they already have a group DM. */
export function encodeGroupDmAlias(
  alias: Uint8Array,
  users: readonly Uint8Array[],
): Uint8Array | undefined {
  if (!isGroupDmSize(users.length)) return undefined;
  return encodeImportedGroupDm(deriveGroupDm(users), { users, alias });
}

/** Slack generates this description for every group DM. */
export function hasSlackGroupDmPurpose(description: string): boolean {
  return description.startsWith(SLACK_PURPOSE);
}

/** Checks a group in a Parley export. The description is not enough, because Slack can turn a group DM into a channel. */
export function wasSlackGroupDm(
  group: Pick<ImportedGroupFacts, 'name' | 'description'> & { readonly memberCount: number },
): boolean {
  return (
    hasSlackGroupDmPurpose(group.description) &&
    group.name.includes(NAME_SEPARATOR) &&
    group.memberCount <= GROUP_DM_MEMBERS_MAX
  );
}

/** Releases up to 0.3.0 recorded only a name, which lists the display names of the members. */
export function wasGroupDm(group: ImportedGroupFacts): boolean {
  const { name, founders } = group;
  if (!name.includes(NAME_SEPARATOR)) return false;
  if (hasSlackGroupDmPurpose(group.description) || hasMattermostDirectId(group)) return true;
  // Users may have changed their names since, and a long name was shortened.
  const list = NAME_SEPARATOR + name + NAME_SEPARATOR;
  const listed = founders.filter(({ username, displayName }) =>
    [username, displayName].some((each) => list.includes(NAME_SEPARATOR + each + NAME_SEPARATOR)),
  );
  return listed.length >= 2 && listed.length * 2 >= founders.length;
}

function hasMattermostDirectId({ key, creator, founders }: ImportedGroupFacts): boolean {
  const usernames = founders.map(({ username }) => username).sort();
  const requestId = deriveGroupRequestId('mattermost', `direct ${usernames.join(' ')}`);
  return sameBytes(groupConversationRaw(creator, requestId), key);
}
