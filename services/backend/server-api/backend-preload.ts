/**
 * With PARLEY_OUTAGE_REFRESH, loads service tokens and users before their first use, so that a backend can move to this
 * node during a database outage. A user counts as enabled only while the account log has no mark to the contrary.
 */
import { getApplicationOfId } from '../../../core/rules/application.ts';
import { BoundedMap, BoundedSet } from '../../../core/collections/bounded-map.ts';
import { sameBytes } from '../../../core/bytes.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { LOGGED_REVOCATIONS_MAX } from '../../../core/rules/field-limits.ts';
import { encodeId, parseId, type SessionId, type UserId } from '../../../core/ids.ts';
import { SYSTEM_USER } from '../../../core/rules/system-user.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import { readBytes, readUserId } from '../../../platform/database/rows.ts';
import { CHUNK_ITEMS_MAX } from '../../../platform/system/time-slices.ts';
import {
  TOKEN_COLUMNS,
  toServiceToken,
  ACTIVE_TOKENS,
} from '../../accounts/identity/service-tokens/pg-service-tokens.ts';
import { parseParleyReference } from '../../accounts/identity/app-users/app-user-rules.ts';
import type { Revocation, ServiceToken } from '../../accounts/identity/contract.ts';
import type { AccountRow } from '../../accounts/identity/ports.ts';
import type { ResolvedUser } from './contract.ts';

export interface AccountLog {
  /** Returns false if the append may have failed. */
  readonly append: (revocation: Pick<Revocation, 'userId' | 'sessionId'>) => Promise<boolean>;
  readonly listRevokedSessions: (user: Uint8Array) => Promise<readonly Uint8Array[]>;
}

export interface PreloadSources {
  readonly database: Pick<Database, 'query'>;
  readonly accountStore: {
    findAccounts(userIds: readonly UserId[]): Promise<readonly AccountRow[]>;
  };
}

interface BackendPreloadOptions extends AccountLog {
  readonly accounts: () => PreloadSources;
  readonly clock: Clock;
  readonly timers: Timers;
}

const TOKENS_MAX = 10_000;
const USERS_MAX = 50_000;
/** These queries share the main thread's limit on pending store requests with messages. */
const CHECKS_MAX = 1_000;
/** Loads overlap by this much. A user whose write takes longer is missed, and must wait for the database. */
const LATE_MS = 3_000;
/** An unavailable shard must not delay the revocation of a disabled user's sessions for longer. */
const MARK_MS_MAX = 1_000;
/** In the account log, the revocation of this nonexistent session marks a user who has been disabled. */
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const DISABLED_MARK = encodeId('ses', SYSTEM_USER) as SessionId;

/** Null while no service token is active. */
export const LAST_PRELOAD_CHANGE = `select greatest(max(created_at), (select max(updated_at) from users))
  from ${ACTIVE_TOKENS} having count(*) > 0`;
const TOKENS: Statement = {
  name: 'preload_tokens',
  text: `select token_hash, ${TOKEN_COLUMNS} from ${ACTIVE_TOKENS}
    and created_at >= $1 order by created_at desc limit ${TOKENS_MAX}`,
  isRead: true,
};
const USERS: Statement = {
  name: 'preload_users',
  text: `select user_id from users where updated_at >= $1 and suspended_at is null and kind in ('person', 'bot')
    order by updated_at desc limit ${USERS_MAX}`,
  isRead: true,
  isReplanned: true,
};

export class BackendPreload {
  readonly #options: BackendPreloadOptions;
  readonly #tokens = new BoundedMap<string, ServiceToken>(TOKENS_MAX);
  readonly #users = new BoundedMap<UserId, ResolvedUser>(USERS_MAX);
  readonly #userIds = new BoundedMap<string, UserId>(USERS_MAX);
  /** A load in flight must not add these users again. */
  readonly #disabled = new BoundedSet<UserId>(USERS_MAX);
  #checks = 0;
  #sinceMs = 0;

  constructor(options: BackendPreloadOptions) {
    this.#options = options;
  }

  /** Takes the result of LAST_PRELOAD_CHANGE. */
  isDue(latestMs: number): boolean {
    this.#sinceMs = Math.min(this.#sinceMs, this.#options.clock.nowMs() - LATE_MS);
    return latestMs >= this.#sinceMs;
  }

  /** After a failure, the next load covers this period too. */
  async load(): Promise<void> {
    const { database, accountStore } = this.#options.accounts();
    const [startMs, since] = [this.#options.clock.nowMs(), [new Date(this.#sinceMs)]];
    for (const row of await database.query(TOKENS, since)) {
      const key = Buffer.from(readBytes(row, 'token_hash')).toString('base64');
      const token = toServiceToken(row);
      if (token.suspended !== true) this.#tokens.set(key, token);
    }
    const changed = (await database.query(USERS, since)).map((row) => readUserId(row));
    const missing = changed.filter((userId) => !this.#users.has(userId)).reverse();
    for (const userIds of splitIntoChunks(missing, CHUNK_ITEMS_MAX))
      for (const account of await accountStore.findAccounts(userIds)) this.#add(account);
    this.#sinceMs = startMs - LATE_MS;
  }

  /** Takes the token's SHA-256 in base64. The caller must check for a revocation. */
  getToken(key: string): ServiceToken | undefined {
    return this.#tokens.get(key);
  }

  /** Takes an application's ID and a user reference, separated by a space. */
  getUserId(key: string): UserId | undefined {
    return parseParleyReference(key.slice(key.indexOf(' ') + 1)) ?? this.#userIds.get(key);
  }

  /** Returns undefined in case of any doubt. Never rejects. */
  async findEnabled(userId: UserId | undefined): Promise<ResolvedUser | undefined> {
    if (userId === undefined || !this.#users.has(userId) || this.#checks >= CHECKS_MAX)
      return undefined;
    const user = parseId('usr', userId, 'userId');
    this.#checks++;
    const revoked = await this.#options.listRevokedSessions(user).catch(() => undefined);
    this.#checks--;
    // A full list may have dropped the mark. An erasure replaces the list with the user's own ID.
    if (revoked === undefined || revoked.length >= LOGGED_REVOCATIONS_MAX) return undefined;
    const isMarked = revoked.some((id) => sameBytes(id, SYSTEM_USER) || sameBytes(id, user));
    return isMarked ? undefined : this.#users.get(userId);
  }

  forgetUser(userId: UserId): void {
    this.#disabled.add(userId);
    this.#users.delete(userId);
  }

  /** Informs the nodes that lose the database before their next poll. Never rejects. */
  async markDisabled(userIds: readonly UserId[]): Promise<void> {
    const { append, timers } = this.#options;
    for (const userId of userIds) this.forgetUser(userId);
    await new Promise<unknown>((resolve) => {
      const timer = timers.after(MARK_MS_MAX, () => resolve(undefined));
      void Promise.all(userIds.map((userId) => append({ userId, sessionId: DISABLED_MARK })))
        .then(resolve)
        .finally(() => timer.cancel());
    });
  }

  #add({ userId, isSuspended, external }: AccountRow): void {
    if (isSuspended || this.#disabled.has(userId)) return;
    const isAppUser = external !== undefined;
    this.#users.set(userId, { userId, isDisabled: false, isGuest: false, isAppUser });
    if (isAppUser) this.#userIds.set(`${getApplicationOfId(userId)} ${external.id}`, userId);
  }
}
