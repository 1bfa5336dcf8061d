/** Reads a conversation's members for the operator. Only the returned members' profiles are loaded. */
import { ROLES } from '../core/commands/facts.ts';
import { encodeId, type UserId } from '../core/ids.ts';
import { splitUserIds } from '../api/methods/address.ts';
import type { BrokerClient } from '../platform/broker-client/broker-client.ts';
import type { Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/groups_pb.ts';
import type { IdentityService } from '../services/accounts/identity/identity.ts';
import { ANONYMOUS_CALLER } from '../services/accounts/identity/nobody.ts';
import { matchesName } from '../services/accounts/identity/profiles/pg-user-words.ts';
import { foldName } from '../services/accounts/identity/text-rules.ts';

export interface MemberSources {
  readonly broker: Pick<BrokerClient, 'query'>;
  readonly identity: Pick<IdentityService, 'getUsers' | 'findNames'>;
}

interface MemberRole {
  readonly userId: UserId;
  readonly role: string;
}

export type MemberPage = Pick<Plain<pb.GetGroupResponse>, 'members' | 'hasMoreMembers'>;

const USERS_AT_ONCE = 200;
const LISTED_FIRST = ['owner', 'admin'];

/** Returns the members in the order in which they first joined. */
export async function listRoles(
  broker: MemberSources['broker'],
  raw: Uint8Array,
): Promise<readonly MemberRole[]> {
  const conversationId = encodeId('cnv', raw);
  const { users, roles } = await broker.query('Link.Roster', raw, { conversationId });
  return splitUserIds(users).map((userId, i) => ({
    userId,
    role: ROLES[roles[i] ?? -1] ?? 'member',
  }));
}

/** A limit of 0 returns every match. */
export async function readMemberPage(
  sources: MemberSources,
  raw: Uint8Array,
  { search, limit }: { readonly search: string; readonly limit: number },
): Promise<MemberPage> {
  const wanted = limit > 0 ? limit : Infinity;
  const all = await listRoles(sources.broker, raw);
  const ordered = limit > 0 ? sortByRole(all) : all;
  const matches = await filterMembers(sources, ordered, search.trim(), wanted + 1);
  const page = matches.slice(0, wanted);
  const members: Plain<pb.GroupMember>[] = [];
  for (let at = 0; at < page.length; at += USERS_AT_ONCE)
    members.push(...(await describeMembers(sources, raw, page.slice(at, at + USERS_AT_ONCE))));
  return { members, hasMoreMembers: matches.length > wanted };
}

function sortByRole(members: readonly MemberRole[]): readonly MemberRole[] {
  return [
    ...LISTED_FIRST.flatMap((first) => members.filter(({ role }) => role === first)),
    ...members.filter(({ role }) => !LISTED_FIRST.includes(role)),
  ];
}

/** Stops reading names when it has `enough` matches. */
async function filterMembers(
  { identity }: MemberSources,
  members: readonly MemberRole[],
  search: string,
  enough: number,
): Promise<readonly MemberRole[]> {
  if (search === '') return members;
  if (/^usr_\w{26}$/.test(search)) return members.filter(({ userId }) => userId === search);
  const folded = foldName(search.replace(/^@/, ''));
  const matches: MemberRole[] = [];
  for (let at = 0; at < members.length && matches.length < enough; at += USERS_AT_ONCE) {
    const batch = members.slice(at, at + USERS_AT_ONCE);
    const names = await identity.findNames(batch.map(({ userId }) => userId));
    const found = new Set(names.flatMap((each) => (matchesName(each, folded) ? each.userId : [])));
    matches.push(...batch.filter(({ userId }) => found.has(userId)));
  }
  return matches;
}

/** Omits a user who has left since the roles were read. */
async function describeMembers(
  { broker, identity }: MemberSources,
  raw: Uint8Array,
  members: readonly MemberRole[],
): Promise<Plain<pb.GroupMember>[]> {
  const userIds = members.map(({ userId }) => userId);
  const [users, present] = await Promise.all([
    identity.getUsers(ANONYMOUS_CALLER, userIds),
    broker.query('Link.Members', raw, { conversationId: encodeId('cnv', raw), userIds }),
  ]);
  const profiles = new Map(users.map((user) => [user.userId, user]));
  const joinTimes = new Map(present.members.map(({ userId, joinTimeMs }) => [userId, joinTimeMs]));
  return members.flatMap(({ userId, role }) => {
    const { username = '', displayName = '', pictureMediaId = '' } = profiles.get(userId) ?? {};
    const joinTimeMs = joinTimes.get(userId);
    if (joinTimeMs === undefined) return [];
    return { userId, username, displayName, pictureMediaId, role, joinTimeMs };
  });
}
