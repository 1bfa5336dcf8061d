/**
 * Guests are users without an account who joined a group through a link. They have a name and a session but no
 * password, and other users cannot find, add or message them.
 */
import { createHash } from 'node:crypto';
import { BUILT_IN, getApplication } from '../../../../core/rules/application.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { decodeUuid, encodeId, type UserId } from '../../../../core/ids.ts';
import { buildAccountRow } from './accounts.ts';
import type { PgAccounts } from './pg-accounts.ts';
import type { GuestRequest, Origin, SignInResult } from '../contract.ts';
import type { Devices } from '../sessions/devices.ts';
import { newUserId, parseUserId } from '../new-ids.ts';
import type { AccountRow } from '../ports.ts';
import { toUser } from '../profiles/profiles.ts';
import type { Sessions } from '../sessions/sessions.ts';
import type { SignupPolicy } from '../sign-in/signup-policy.ts';
import { checkName } from '../text-rules.ts';

interface GuestDependencies {
  readonly store: PgAccounts;
  readonly policy: Pick<SignupPolicy, 'admitGuest'>;
  readonly sessions: Sessions;
  readonly devices: Devices;
  readonly clock: Clock;
}

/**
 * Sessions are stored for at least this long. If a guest was created more recently than that and has no session, the
 * request that created the guest must have been interrupted.
 */
const SESSIONS_KEPT_MS = 24 * 3_600_000;

export class Guests {
  readonly #deps: GuestDependencies;

  constructor(deps: GuestDependencies) {
    this.#deps = deps;
  }

  async create(request: GuestRequest, origin: Origin): Promise<SignInResult> {
    const { store, policy, sessions, devices, clock } = this.#deps;
    const displayName = checkName(request.displayName, 'displayName');
    const nowMs = clock.nowMs();
    const userId =
      request.requestId === undefined ? newUserId(nowMs) : deriveUserId(request.requestId);
    // A retry does not count, so a guest whose response was lost can still get their tokens.
    if ((await store.findAccounts([userId])).length === 0) policy.admitGuest(origin);
    const username = `guest.${userId.slice('usr_'.length)}`;
    const made = buildAccountRow({ username, displayName, passwordHash: '' }, nowMs);
    const row: AccountRow = { ...made, userId, kind: 'guest' };
    const isNew = (await store.insertAccount(row, undefined)) === 'made';
    if (!isNew) await this.#rejectSignedOut(await this.#requireActiveGuest(userId));
    const deviceId = await devices.signIn(userId, request.device ?? {});
    const tokens = sessions.toGuestTokens(await sessions.open(userId, deviceId));
    try {
      // Disabling an account revokes only the sessions that exist at that moment, so check the account again.
      return { tokens, user: toUser(await this.#requireActiveGuest(userId), userId, nowMs) };
    } catch (error) {
      await sessions.revoke({ userId, sessionId: tokens.sessionId });
      throw error;
    }
  }

  /** The request ID is meant for retries. Reusing it must not undo a sign-out or a removal. */
  async #rejectSignedOut({ userId, createTimeMs }: AccountRow): Promise<void> {
    const { sessions, clock } = this.#deps;
    const { total, revoked } = await sessions.count(userId);
    const wasPruned = total === 0 && clock.nowMs() - createTimeMs > SESSIONS_KEPT_MS;
    if (revoked === 0 && !wasPruned) return;
    throw new ParleyError(
      'SESSION_REVOKED',
      'this guest was signed out: open the invitation again, with a new requestId',
    );
  }

  async #requireActiveGuest(userId: UserId): Promise<AccountRow> {
    const [row] = await this.#deps.store.findAccounts([userId]);
    if (row?.kind === 'guest' && !row.isSuspended) return row;
    throw new ParleyError(
      'ACCOUNT_SUSPENDED',
      'this guest account was disabled or deleted: ask the group for a new invitation',
    );
  }

  async end(userIds: readonly UserId[]): Promise<void> {
    const { store, sessions } = this.#deps;
    for (const { userId, kind } of await store.findAccounts(userIds))
      if (kind === 'guest') await sessions.revoke({ userId });
  }
}

/**
 * Hashes the request ID. Other users can see the user ID and must not be able to derive the request ID from it, because
 * that would let them sign in as the same guest.
 */
function deriveUserId(requestId: string): UserId {
  const raw = decodeUuid(requestId);
  if (raw === undefined)
    throw new ParleyError('BAD_ID', 'requestId is not a UUID', { field: 'requestId' });
  const hashed = createHash('sha256').update('parley.guest.v1\0').update(raw).digest();
  const id = new Uint8Array(hashed.subarray(0, raw.length));
  id[6] = ((id[6] ?? 0) & 15) | 0x70;
  id[8] = ((id[8] ?? 0) & 63) | 0x80;
  // A hash can look like the ID of an application's user.
  if (getApplication(id) !== BUILT_IN) id[0] = 0;
  return parseUserId(encodeId('usr', id), 'requestId');
}
