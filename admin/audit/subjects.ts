/**
 * Translates between the IDs that audit entries store and the names that people read and search for. Names are read
 * from their owners' tables, so a name leaves the log when its account, invitation or sign-up is deleted.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, fieldError } from '../../core/errors.ts';
import { decodeId, type UserId } from '../../core/ids.ts';
import {
  FOREVER_MS,
  type AuditEntry,
  type AuditStore,
} from '../../services/accounts/audit/contract.ts';
import { isSubjectId, listRelatedIds } from '../../services/accounts/audit/related-ids.ts';
import { foldName } from '../../services/accounts/identity/text-rules.ts';
import type { Administration } from '../../services/accounts/identity/users/administration.ts';
import type { UserGroup } from '../../services/team/user-groups/contract.ts';
import type { AdminHandlers } from '../../platform/service/admin-calls.ts';
import { listNamedWebhooks } from '../named-webhooks.ts';
import type { GroupHandlers } from '../groups.ts';

export interface SubjectSources {
  readonly accounts: Administration;
  readonly log: Pick<AuditStore, 'list'>;
  /** Undefined if no server is running. */
  readonly groups: Pick<GroupHandlers, 'getNames' | 'listGroups'> | undefined;
  readonly listUserGroups: () => Promise<readonly UserGroup[]>;
  /** Undefined if no server is running. */
  readonly listWebhooks?: AdminHandlers['listWebhooks'] | undefined;
}

/** See `AuditFact` in audit.proto. */
export type SubjectKind =
  | 'user'
  | 'conversation'
  | 'report'
  | 'user-group'
  | 'invitation'
  | 'sign-up'
  | 'token'
  | 'webhook';

export interface Subject {
  readonly kind: SubjectKind;
  readonly id: string;
}

export interface NamedSubject extends Subject {
  readonly name: string;
  readonly username?: string;
}

export const TOKEN_PREFIX = 'token ';

const MATCHES_MAX = 100;
const GROUP_NAMES_MS = 2_000;
const GROUP_PAGES_MAX = 20;

/** The kinds that have few enough members to list them all. */
const LISTS: {
  readonly [K in SubjectKind]?: (sources: SubjectSources) => Promise<readonly NamedSubject[]>;
} = {
  token: async ({ accounts }) =>
    (await accounts.listTokens({ after: '', limit: 0 })).items.map(({ tokenId, name }) => ({
      kind: 'token',
      id: tokenId,
      name,
    })),
  'user-group': async ({ listUserGroups }) =>
    (await listUserGroups()).map(({ userGroupId, name, handle }) => ({
      kind: 'user-group',
      id: userGroupId,
      name,
      username: handle,
    })),
  // The log must stay readable while the webhooks are unavailable.
  webhook: async ({ listWebhooks }) =>
    listWebhooks === undefined
      ? []
      : (await listNamedWebhooks(listWebhooks).catch(() => [])).map(({ id, name }) => ({
          kind: 'webhook',
          id,
          name,
        })),
  'sign-up': async ({ accounts }) =>
    (await accounts.signups.listApplicants()).map(({ requestId, displayName, username }) => ({
      kind: 'sign-up',
      id: requestId,
      name: displayName,
      username,
    })),
  invitation: async ({ accounts }) => {
    const found: NamedSubject[] = [];
    for (let after = ''; ; after = found.at(-1)?.id ?? '') {
      const page = { after, limit: 0, hasEmail: true, withoutClaims: true };
      const { items, hasMore } = await accounts.listInvites(page);
      for (const { inviteId, email = '' } of items)
        found.push({ kind: 'invitation', id: inviteId, name: email });
      if (!hasMore) return found;
    }
  },
};

/** Returns the subjects that still have a name, by ID. An approved sign-up or a used invitation resolves to its account. */
export async function findNames(
  sources: SubjectSources,
  subjects: readonly Subject[],
): Promise<ReadonlyMap<string, NamedSubject>> {
  const { accounts, groups } = sources;
  const getIds = (...kinds: string[]): string[] => [
    ...new Set(subjects.filter(({ kind }) => kinds.includes(kind)).map(({ id }) => id)),
  ];
  const names = new Map<string, NamedSubject>();
  for (const [kind, list] of Object.entries(LISTS))
    if (getIds(kind).length > 0)
      for (const found of await list(sources)) names.set(found.id, found);
  const unnamed = getIds('sign-up', 'invitation').filter((id) => !names.has(id));
  const origins = await findOrigins(sources, unnamed);
  const userIds = [...getIds('user'), ...origins.map(({ userId }) => userId)].filter(isUserId);
  for (const { userId, kind, displayName, username } of await accounts.findUsers(userIds)) {
    // The usernames of guests and incoming webhooks are generated.
    const isChosen = kind !== 'guest' && kind !== 'service';
    names.set(userId, {
      kind: 'user',
      id: userId,
      name: displayName,
      ...(isChosen && { username }),
    });
  }
  for (const { userId, originId } of origins) {
    const user = names.get(userId);
    if (user !== undefined) names.set(originId, user);
  }
  for (const id of getIds('report').filter((each) => decodeId('rpt', each)))
    if (await accounts.findReport(id)) names.set(id, { kind: 'report', id, name: id });
  const conversations = await Promise.race([
    groups?.getNames(getIds('conversation')),
    sleep(GROUP_NAMES_MS, undefined, { ref: false }),
  ]);
  for (const [id, name] of conversations ?? []) names.set(id, { kind: 'conversation', id, name });
  return names;
}

/** Returns every value that an entry may store for the subjects that a filter names. */
export async function resolveFilter(
  sources: SubjectSources,
  field: 'by' | 'about',
  filter: string,
): Promise<readonly string[]> {
  const text = filter.trim();
  if (text === '') return [];
  // The console shows this name for entries without an actor.
  if (field === 'by' && foldName(text) === 'the server') return [''];
  const ids = isUserId(text) ? [text] : await searchNames(sources, field, text);
  const values = [...new Set([text, text.toLowerCase(), ...ids])];
  if (field === 'by')
    return values.flatMap((value) => [value, `system ${value}`, TOKEN_PREFIX + value]);
  const origins = await findOrigins(sources, ids.filter(isUserId));
  return [...values, ...origins.map(({ originId }) => originId)];
}

/** A complete username matches only its account and, without the @, the accounts with exactly that display name. */
async function searchNames(
  sources: SubjectSources,
  field: 'by' | 'about',
  text: string,
): Promise<readonly string[]> {
  const name = text.replace(/^[@#]/, '');
  const search = foldName(name);
  if (search === '') return [];
  if (text.startsWith('#') && field === 'about') return searchGroups(sources, search, true);
  const { accounts } = sources;
  const exact = await accounts
    .user(name)
    .catch(ignoreUnknown)
    .then((user) => user ?? accounts.user(name.toLowerCase()).catch(ignoreUnknown));
  // A username can look like an ID.
  if (isSubjectId(text)) return [text, ...(exact === undefined ? [] : [exact.userId])];
  if (exact !== undefined && name !== text) return [exact.userId];
  const page = { after: '', limit: MATCHES_MAX + 1, search: name, disabledOnly: false };
  const users = (await accounts.listUsers(page)).items;
  const lists = Object.entries(LISTS).filter(([kind]) => field === 'about' || kind === 'token');
  const candidates = [
    ...users.map(({ userId: id, displayName, username }) => ({ id, name: displayName, username })),
    ...(await Promise.all(lists.map(([, list]) => list(sources)))).flat(),
  ];
  const getTexts = (subject: Omit<NamedSubject, 'kind'>): string[] =>
    [subject.name, subject.username ?? ''].map(foldName);
  const equal = candidates.filter((candidate) => getTexts(candidate).includes(search));
  const partial = candidates.filter(
    (candidate, i) => i < users.length || getTexts(candidate).some((each) => each.includes(search)),
  );
  if (exact !== undefined) return [exact.userId, ...equal.map(({ id }) => id)];
  const ids = (equal.length > 0 ? equal : partial).map(({ id }) => id);
  if (field === 'about') ids.push(...(await searchGroups(sources, search, ids.length === 0)));
  if (ids.length <= MATCHES_MAX) return ids;
  throw fieldError(
    field,
    `more than ${MATCHES_MAX} names match this filter: enter more of the name`,
  );
}

/** Unless `isRequired`, this searches only as many as one page of the list can. */
async function searchGroups(
  { groups }: SubjectSources,
  search: string,
  isRequired: boolean,
): Promise<readonly string[]> {
  if (groups === undefined) return [];
  const ids: string[] = [];
  for (let after = '', pages = 0; pages < GROUP_PAGES_MAX; pages++) {
    const listing = groups.listGroups({ search, after, limit: MATCHES_MAX + 1 });
    const page = await (isRequired ? listing : listing.catch(() => undefined));
    for (const group of page?.groups ?? [])
      if ('conversationId' in group) ids.push(String(group.conversationId));
    after = page?.next ?? '';
    if (after === '' || !isRequired || ids.length > MATCHES_MAX) return ids;
  }
  throw fieldError(
    'about',
    'no person has this name, and there are too many groups to search by name: enter the group’s ID',
  );
}

/**
 * Links accounts to the sign-up requests and emailed invitations that they came from. `ids` can name either side. A
 * link that several people can use is not about any one of them, so it is omitted.
 */
async function findOrigins(
  { log }: SubjectSources,
  ids: readonly string[],
): Promise<readonly { readonly userId: string; readonly originId: string }[]> {
  const list = async (act: string, about: readonly string[]): Promise<readonly AuditEntry[]> => {
    if (about.length === 0) return [];
    const range = { sinceMs: 0, untilMs: FOREVER_MS, after: '', limit: 4 * about.length };
    const entries = await log.list({
      by: [],
      about,
      includesRelated: true,
      act: '',
      acts: [act],
      ...range,
    });
    return entries.filter(({ outcome }) => outcome === 'done');
  };
  const listOrigins = async (act: string, about: readonly string[], key: string) =>
    (await list(act, about)).flatMap(({ about: userId, details }) =>
      key in details ? [{ userId, originId: String(details[key]) }] : [],
    );
  const userIds = ids.filter(isUserId);
  const used = await listOrigins('sign-up', userIds, 'inviteId');
  const candidates = [
    ...ids.filter((id) => !isUserId(id)),
    ...used.map(({ originId }) => originId),
  ];
  const mailed = (await list('admin.mail-invites', candidates)).flatMap(listRelatedIds);
  return [
    ...(await listOrigins('admin.approve-signup', ids, 'requestId')),
    ...(await listOrigins(
      'sign-up',
      candidates.filter((id) => mailed.includes(id)),
      'inviteId',
    )),
  ];
}

function isUserId(id: string): id is UserId {
  return decodeId('usr', id) !== undefined;
}

function ignoreUnknown(error: unknown): undefined {
  if (error instanceof ParleyError && error.retryAfterMs !== undefined) throw error;
  return undefined;
}
