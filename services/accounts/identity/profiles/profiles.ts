/** Handles profiles (both the owner's view and other users' view), user search, and the status that is stored with an account. */
import { BUILT_IN, getApplicationOfId } from '../../../../core/rules/application.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import {
  USER_IDS_MAX,
  STATUSES,
  READS_PRIVACY,
  LAST_SEEN_PRIVACY,
} from '../../../../core/rules/field-limits.ts';
import type { UserId } from '../../../../core/ids.ts';
import { invariant } from '../../../../core/invariant.ts';
import { isBlank, toSingleLine } from '../../../../core/portable/text/text-cleanup.ts';
import type { JsonObject } from '../../../../proto/json-value.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import { isAppUser, rejectAppUser } from '../app-users/app-user-rules.ts';
import type { VisibilityFilter } from '../app-users/user-boundary.ts';
import { parseCommands } from '../bots/bot-commands.ts';
import type {
  Caller,
  Relation,
  SearchUsersRequest,
  Status,
  User,
  UserPatch,
  UserPresence,
  UserStatus,
} from '../contract.ts';
import { checkId, parseUserId } from '../new-ids.ts';
import type { AccountRow, ProfileFields } from '../ports.ts';
import { dropExpiredStatus, patchDetails } from './profile-details.ts';
import { parseQuietHours, patchQuietHours } from './quiet-hours.ts';
import { checkName, checkUrl, checkUsername } from '../text-rules.ts';
import { SYSTEM_USER_ID } from '../../../../core/rules/system-user.ts';

const HIDING_MAX = 500;
const PRESENCES_MAX = 500;
export const SEARCH_MAX = 50;
/** The maximum number of attempts when an update without If-Match conflicts with a concurrent update. */
const ATTEMPTS_MAX = 5;

const APP_MANAGED = ['username', 'displayName', 'pictureMediaId', 'pictureUrl'] as const;

/** The system user has no account, but clients need a name to show for its messages. */
const SYSTEM_PROFILE: User = {
  userId: SYSTEM_USER_ID,
  kind: 'service',
  username: '',
  displayName: 'System',
  createTimeMs: 0,
  updateTimeMs: 0,
  etag: 'v1',
};

/** Returns the contact relationships between a viewer and these users. */
type RelationLookup = (viewer: UserId, userIds: readonly UserId[]) => Promise<readonly Relation[]>;

export class Profiles {
  readonly #store: PgAccounts;
  readonly #clock: Clock;
  readonly #filterVisible: VisibilityFilter;
  readonly #getRelations: RelationLookup;
  /** The latest search for each user who has a search in progress. */
  readonly #searches = new Map<UserId, Promise<unknown>>();

  constructor(
    store: PgAccounts,
    clock: Clock,
    filterVisible: VisibilityFilter,
    relations: RelationLookup,
  ) {
    this.#store = store;
    this.#clock = clock;
    this.#filterVisible = filterVisible;
    this.#getRelations = relations;
  }

  async get(caller: Caller, userId: string): Promise<User> {
    if (userId === SYSTEM_USER_ID) return SYSTEM_PROFILE;
    const row = await this.#requireRow(caller, userId);
    const [user] = await this.#toVisibleUsers(caller, [row]);
    invariant(user !== undefined, 'profiles.one-for-one');
    const mayBeUnclaimed =
      row.kind === 'person' &&
      row.passwordHash === '' &&
      !isAppUser(row) &&
      row.userId !== caller.userId;
    return mayBeUnclaimed && (await this.#store.isUnclaimed(row.userId))
      ? { ...user, unclaimed: true }
      : user;
  }

  async getMany(caller: Caller, userIds: readonly string[]): Promise<readonly User[]> {
    if (userIds.length > USER_IDS_MAX)
      throw fieldError('ids', `at most ${USER_IDS_MAX} ids are allowed per request`);
    const ids = userIds.map((id) => parseUserId(id, 'ids'));
    const visible = await this.#filterVisible(caller.userId, [...new Set(ids)]);
    const rows = await this.#store.findAccounts(visible, { allowsStandby: true });
    const users = await this.#toVisibleUsers(caller, rows);
    return ids.includes(SYSTEM_USER_ID) ? [...users, SYSTEM_PROFILE] : users;
  }

  /** Returns the users who hide their last-seen time from `viewer`. */
  async filterHidingLastSeen(
    viewer: UserId,
    userIds: readonly UserId[],
  ): Promise<readonly UserId[]> {
    const others = userIds.filter((userId) => userId !== viewer);
    if (others.length === 0) return [];
    const [rows, relations] = await Promise.all([
      this.#store.findAccounts(others, { allowsStandby: true }),
      this.#getRelations(viewer, others),
    ]);
    const known = new Map(relations.map((relation) => [relation.userId, relation]));
    return rows
      .filter((row) => !canSeeLastSeen(row, known.get(row.userId)))
      .map((row) => row.userId);
  }

  /** Returns the users who have blocked `viewer`, or whom `viewer` has blocked. */
  async filterBlocked(viewer: UserId, userIds: readonly UserId[]): Promise<readonly UserId[]> {
    const others = userIds.filter((userId) => userId !== viewer);
    if (others.length === 0) return [];
    const relations = await this.#getRelations(viewer, others);
    return relations.filter(({ isBlocked }) => isBlocked).map(({ userId }) => userId);
  }

  async filterHidingReads(userIds: readonly UserId[]): Promise<readonly UserId[]> {
    if (userIds.length > HIDING_MAX)
      throw fieldError('ids', `at most ${HIDING_MAX} ids are allowed per request`);
    return this.#store.filterHidingReads(userIds);
  }

  async getPresences(userIds: readonly UserId[]): Promise<readonly UserPresence[]> {
    if (userIds.length > PRESENCES_MAX)
      throw fieldError('ids', `at most ${PRESENCES_MAX} ids are allowed per request`);
    const rows = await this.#store.findAccounts(userIds, { allowsStandby: true });
    return rows.map(({ userId, status, lastSeenTimeMs, lastSeenPrivacy, version }) => {
      const isShown = lastSeenPrivacy !== 'none';
      return {
        userId,
        status: isShown ? status : 'hidden',
        lastSeenTimeMs: isShown ? (lastSeenTimeMs ?? 0) : 0,
        friendsOnly: lastSeenPrivacy === 'contacts',
        version,
      };
    });
  }

  /**
   * An empty query returns all users if they fit on one page, as they do on a small server. On a larger server, the
   * full user list is not public, so an empty query returns no results. An application's users can neither find others
   * nor be found.
   */
  async search(caller: Caller, request: SearchUsersRequest): Promise<readonly User[]> {
    const query = checkName(request.query, 'query').trim().replace(/^@/, '');
    const limit = Math.min(SEARCH_MAX, Math.max(1, Math.trunc(request.pageSize ?? SEARCH_MAX)));
    const rows = await this.#runSerially(caller.userId, async () => {
      const [own] = await this.#store.findAccounts([caller.userId]);
      if (isAppUser(own) || own?.kind === 'deleted') return [];
      return query === ''
        ? this.#listAll(limit)
        : this.#store.searchAccounts(query, limit, request.includeDisabled);
    });
    return this.#toVisibleUsers(caller, rows);
  }

  async updateMe(caller: Caller, patch: UserPatch, ifMatch: string | undefined): Promise<User> {
    const row = await this.#applyPatch(caller, patch, ifMatch);
    return toUser(row, caller.userId, this.#clock.nowMs());
  }

  async getStatus(caller: Caller, userId: string): Promise<Status> {
    const row = await this.#requireRow(caller, userId);
    const [relation] = await this.#getRelations(caller.userId, [row.userId]);
    return getVisibleStatus(dropExpiredStatus(row, this.#clock.nowMs()), caller.userId, relation);
  }

  async sharesPresence(userId: UserId, viewer: UserId): Promise<boolean> {
    const [row] = await this.#store.findAccounts([userId]);
    const [relation] = await this.#getRelations(viewer, [userId]);
    return row !== undefined && row.status !== 'invisible' && canSeeLastSeen(row, relation);
  }

  async setStatus(
    caller: Caller,
    request: { readonly status?: string; readonly statusText?: string },
  ): Promise<Status> {
    const patch: UserPatch = {
      ...(request.status === undefined ? {} : { status: parseStatus(request.status) }),
      ...(request.statusText === undefined ? {} : { statusText: request.statusText }),
    };
    return getVisibleStatus(
      await this.#applyPatch(caller, patch, undefined),
      caller.userId,
      undefined,
    );
  }

  /**
   * Runs each user's searches one at a time, because a search can take 0.1 s of database time and the connection pool
   * is small.
   */
  async #runSerially<T>(userId: UserId, search: () => Promise<T>): Promise<T> {
    const before = this.#searches.get(userId) ?? Promise.resolve();
    const own = before.then(search, search);
    this.#searches.set(userId, own);
    try {
      return await own;
    } finally {
      if (this.#searches.get(userId) === own) this.#searches.delete(userId);
    }
  }

  async #toVisibleUsers({ userId }: Caller, rows: readonly AccountRow[]): Promise<readonly User[]> {
    const ids = rows.map((row) => row.userId).filter((id) => id !== userId);
    const relations = ids.length === 0 ? [] : await this.#getRelations(userId, ids);
    const known = new Map(relations.map((relation) => [relation.userId, relation]));
    const nowMs = this.#clock.nowMs();
    return rows.map((row) => toUser(row, userId, nowMs, known.get(row.userId)));
  }

  async #listAll(limit: number): Promise<readonly AccountRow[]> {
    const rows = await this.#store.listFirstAccounts(SEARCH_MAX + 1);
    return rows.length > SEARCH_MAX ? [] : rows.slice(0, limit);
  }

  async #applyPatch(
    caller: Caller,
    patch: UserPatch,
    ifMatch: string | undefined,
  ): Promise<AccountRow> {
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      const row = await this.#requireRow(caller, 'me', { allowsStandby: false });
      const nowMs = this.#clock.nowMs();
      if (ifMatch !== undefined && ifMatch !== formatEtag(row, nowMs)) break;
      const { userId, version } = row;
      const fields = patchProfile(row, patch, nowMs);
      if (APP_MANAGED.some((name) => fields[name] !== row[name]))
        rejectAppUser(row, 'change its name or photo');
      // An application could not remove a misleading title.
      if (fields.details.title !== row.details.title) rejectAppUser(row, 'set a title');
      const hides = fields.status === 'invisible' && row.status !== 'invisible';
      // To other users, going invisible looks like going offline. They cannot see when the user changed their status.
      if (hides) await this.#store.recordSeen([{ ...caller, timeMs: nowMs }]);
      const isStatusAlone = Object.keys(patch).every((name) => name === 'status');
      const timeMs = isStatusAlone ? row.updateTimeMs : nowMs;
      const isRenamed = fields.username !== row.username;
      const write = { userId, version, fields, isRenamed, timeMs };
      const written = await this.#store.updateProfile(write);
      if (written === 'taken')
        throw new ParleyError('USERNAME_TAKEN', 'this username is already taken');
      if (written !== 'stale') return written;
    }
    throw new ParleyError(
      'VERSION_CONFLICT',
      'the profile was changed concurrently: read it again',
    );
  }

  async #requireRow(
    caller: Caller,
    id: string,
    options = { allowsStandby: true },
  ): Promise<AccountRow> {
    const userId: UserId = id === 'me' ? caller.userId : parseUserId(id, 'userId');
    const [row] = await this.#store.findAccounts(
      await this.#filterVisible(caller.userId, [userId]),
      options,
    );
    if (row === undefined) throw new ParleyError('USER_UNKNOWN', 'there is no user with this id');
    return row;
  }
}

/** Returns the profile as `viewer` is allowed to see it. */
export function toUser(row: AccountRow, viewer: UserId, nowMs: number, relation?: Relation): User {
  const isSelf = row.userId === viewer;
  const { lastSeenTimeMs } = row;
  const showsSeen = lastSeenTimeMs !== undefined && (isSelf || canSeeLastSeen(row, relation));
  const { statusText, details } = dropExpiredStatus(row, nowMs);
  const { timeZone, ...publicDetails } = details;
  // A time zone reveals where the user is, so it has the same audience as the user's presence.
  const showsZone = isSelf || (!row.hidesTimeZone && canSeeLastSeen(row, relation));
  const privacy = { reads: row.readsPrivacy, lastSeen: row.lastSeenPrivacy };
  return {
    userId: row.userId,
    kind: row.kind,
    username: row.username,
    displayName: getDisplayName(row),
    ...(row.pictureMediaId === '' ? {} : { pictureMediaId: row.pictureMediaId }),
    ...(row.pictureUrl === '' ? {} : { pictureUrl: row.pictureUrl }),
    ...(statusText === '' ? {} : { statusText }),
    ...publicDetails,
    ...(showsZone && timeZone !== undefined && { timeZone }),
    ...(isSelf && row.hidesTimeZone && { timeZoneHidden: true }),
    ...(isDisabled(row) ? { disabled: true } : {}),
    ...(showsSeen ? { lastSeenTimeMs } : {}),
    ...(isSelf ? { privacy, ...getQuietHoursField(row) } : {}),
    ...(isSelf && row.role !== '' ? { role: row.role } : {}),
    ...(row.commands === '' ? {} : { commands: parseCommands(row.commands) }),
    ...getCustomField(row),
    ...getExternalIdField(row),
    createTimeMs: row.createTimeMs,
    updateTimeMs: row.updateTimeMs,
    etag: formatEtag(row, nowMs),
  };
}

export function getCustomField({ external }: AccountRow): Pick<User, 'custom'> {
  if (external === undefined || external.custom === '{}') return {};
  // Custom data is stored only as a serialized object.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return { custom: JSON.parse(external.custom) as JsonObject };
}

function getExternalIdField({ userId, external }: AccountRow): Pick<User, 'externalId'> {
  return external === undefined || getApplicationOfId(userId) === BUILT_IN
    ? {}
    : { externalId: external.id };
}

/** Whether the viewer may see the user's last seen time. */
function canSeeLastSeen({ lastSeenPrivacy }: AccountRow, relation: Relation | undefined): boolean {
  if (relation?.isBlocked === true || lastSeenPrivacy === 'none') return false;
  return lastSeenPrivacy === 'all' || relation?.isFriend === true;
}

/** Names stored by an older version may contain line breaks or consist entirely of invisible characters. */
function getDisplayName({ username, displayName }: AccountRow): string {
  const name = toSingleLine(displayName);
  return isBlank(name) ? username : name;
}

/**
 * Returns the status that the user set. Other users can only see `away` and `busy`. A user who chose `online` may or
 * may not be connected, and is indistinguishable from an invisible user.
 */
function getVisibleStatus(row: AccountRow, viewer: UserId, relation: Relation | undefined): Status {
  const { userId, status, statusText, lastSeenTimeMs } = row;
  const isOpen = userId === viewer || canSeeLastSeen(row, relation);
  const isVisible = userId === viewer || (isOpen && (status === 'away' || status === 'busy'));
  return {
    userId,
    status: isVisible ? status : 'offline',
    statusText,
    ...(isOpen && lastSeenTimeMs !== undefined ? { lastSeenTimeMs } : {}),
  };
}

/** Updates only the fields that are present in the patch. A null value clears the field. */
function patchProfile(row: AccountRow, patch: UserPatch, nowMs: number): ProfileFields {
  if (patch.username !== undefined && row.kind === 'guest')
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'guests cannot have a username: create an account first',
    );
  const privacy = patch.privacy === null ? { reads: null, lastSeen: null } : (patch.privacy ?? {});
  return {
    username: patch.username === undefined ? row.username : checkUsername(patch.username),
    displayName: patchField(row.displayName, patch.displayName, (text) =>
      checkName(text, 'displayName'),
    ),
    pictureMediaId: patchField(row.pictureMediaId, patch.pictureMediaId, (text) =>
      text === '' ? '' : checkId('med', text, 'pictureMediaId'),
    ),
    pictureUrl: patchField(row.pictureUrl, patch.pictureUrl, (text) =>
      checkUrl(text, 'pictureUrl'),
    ),
    ...patchDetails(row, patch, nowMs),
    hidesTimeZone:
      patch.timeZoneHidden === undefined ? row.hidesTimeZone : patch.timeZoneHidden === true,
    status: patch.status === undefined ? row.status : parseStatus(patch.status ?? 'online'),
    readsPrivacy: parseEnum(READS_PRIVACY, privacy.reads, row.readsPrivacy, 'privacy.reads'),
    lastSeenPrivacy: parseEnum(
      LAST_SEEN_PRIVACY,
      privacy.lastSeen,
      row.lastSeenPrivacy,
      'privacy.lastSeen',
    ),
    quietHours: patchQuietHours(row.quietHours, patch),
  };
}

function getQuietHoursField(row: AccountRow): Pick<User, 'quietHours'> {
  const quietHours = parseQuietHours(row.quietHours);
  return quietHours === undefined ? {} : { quietHours };
}

function patchField(
  now: string,
  given: string | null | undefined,
  check: (text: string) => string,
): string {
  return given === undefined ? now : check(given ?? '');
}

function parseStatus(text: string): UserStatus {
  return parseEnum(STATUSES, text, 'online', 'status');
}

/** Passing undefined keeps the current value. Passing null or '' selects the first item in the set, which is the default. */
function parseEnum<T extends string>(
  set: readonly T[],
  given: string | null | undefined,
  kept: T,
  field: string,
): T {
  if (given === undefined) return kept;
  const found = given === null || given === '' ? set[0] : set.find((each) => each === given);
  if (found !== undefined) return found;
  throw new ParleyError('UNKNOWN_FIELD', `${field} must be one of ${set.join(', ')}`, {
    path: field,
  });
}

/** Disabling an account and the expiry of its status do not change its version, but must invalidate a cached profile. */
function formatEtag(row: AccountRow, nowMs: number): string {
  const hasExpired = dropExpiredStatus(row, nowMs) !== row;
  return `v${row.version}${isDisabled(row) ? 'd' : ''}${hasExpired ? 'e' : ''}`;
}

function isDisabled(row: AccountRow): boolean {
  return row.isSuspended && row.kind !== 'deleted';
}
