/**
 * The keys that other users need in order to encrypt messages for an account: its public key and its key packages. Each
 * conversation consumes one key package. The server cannot decrypt anything that is encrypted with these keys.
 */
import { badField } from '../../../../api/validation/field-errors.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import {
  ACCOUNT_KEY_BYTES,
  KEY_PACKAGE_BYTES_MAX,
  KEY_PACKAGES_MAX,
  USER_IDS_MAX,
} from '../../../../core/rules/field-limits.ts';
import type { PgPublicKeys } from './pg-public-keys.ts';
import type { VisibilityFilter } from '../app-users/user-boundary.ts';
import type { Caller } from '../contract.ts';
import type { AccountKeys, ClaimedPackage, PutKeysRequest } from './key-types.ts';
import { checkSize } from './key-rules.ts';
import { parseUserId } from '../new-ids.ts';
import { ANONYMOUS_CALLER } from '../nobody.ts';

const DAY_MS = 24 * 3_600_000;
/** A device that has been inactive for longer than this does not prevent its account from using encrypted conversations. */
const ACTIVE_MS = 30 * DAY_MS;
/** How long a client may keep retrying a `put` whose response was lost. */
const CLAIMS_KEPT_MS = DAY_MS;
/** The suggested retry delay when key packages run out. One of the user's devices has to upload more first. */
const EXHAUSTED_AGAIN_MS = 60_000;

export class PublicKeys {
  readonly #store: PgPublicKeys;
  readonly #clock: Clock;
  readonly #filterVisible: VisibilityFilter;

  constructor(store: PgPublicKeys, clock: Clock, filterVisible: VisibilityFilter) {
    this.#store = store;
    this.#clock = clock;
    this.#filterVisible = filterVisible;
  }

  async put(caller: Caller, request: PutKeysRequest): Promise<{ readonly packages: number }> {
    const { userId, deviceId } = caller;
    const { accountKey, packages, lastPackage, replace } = request;
    if (accountKey.length !== ACCOUNT_KEY_BYTES)
      throw badField('accountKey', `must be ${ACCOUNT_KEY_BYTES} bytes long`);
    if (packages.length > KEY_PACKAGES_MAX)
      throw badField('packages', `must have at most ${KEY_PACKAGES_MAX} entries`);
    for (const [i, one] of packages.entries()) {
      if (one.length === 0) throw badField(`packages[${i}]`, 'is empty');
      checkSize(one, KEY_PACKAGE_BYTES_MAX, `packages[${i}]`);
    }
    checkSize(lastPackage, KEY_PACKAGE_BYTES_MAX, 'lastPackage');
    const timeMs = this.#clock.nowMs();
    const left = await this.#store.putKeys({
      userId,
      deviceId,
      accountKey,
      packages,
      lastPackage,
      replace,
      replaceUnusedKey: request.replaceUnusedKey,
      timeMs,
      packagesMax: KEY_PACKAGES_MAX,
      claimsKeptSinceMs: timeMs - CLAIMS_KEPT_MS,
    });
    if (left === 'other-key')
      throw new ParleyError(
        'VERSION_CONFLICT',
        'the account has a different key: read it from the vault, or reset it with `replace`',
      );
    return { packages: left };
  }

  /** Returns the caller's keys if no IDs are given. */
  async find(caller: Caller, ids: readonly string[]): Promise<readonly AccountKeys[]> {
    const timeMs = this.#clock.nowMs();
    return this.#store.findKeys({
      userIds:
        ids.length === 0
          ? [caller.userId]
          : await this.#filterVisible(caller.userId, parseUserIds(ids)),
      callerId: caller.userId,
      timeMs,
      activeSinceMs: timeMs - ACTIVE_MS,
    });
  }

  /** Claims one key package for each user, or rejects with KEYS_EXHAUSTED. */
  async claim(caller: Caller, ids: readonly string[]): Promise<readonly ClaimedPackage[]> {
    const userIds = parseUserIds(ids);
    const visible = await this.#filterVisible(caller.userId, userIds);
    // A hidden user is replaced by one who does not exist, so that the claim fails without consuming any package.
    const wanted = userIds.map((id) => (visible.includes(id) ? id : ANONYMOUS_CALLER.userId));
    const found = await this.#store.claimPackages(wanted, this.#clock.nowMs());
    const claimed = new Map(found.map((one) => [one.userId, one]));
    const lacking =
      userIds.find((userId) => !claimed.has(userId)) ??
      found.find((one) => one.package.length === 0)?.userId;
    if (lacking !== undefined)
      throw new ParleyError(
        'KEYS_EXHAUSTED',
        'a user has no key package',
        { userId: lacking },
        { retryAfterMs: EXHAUSTED_AGAIN_MS },
      );
    return userIds.flatMap((userId) => claimed.get(userId) ?? []);
  }
}

/** Removes duplicates. */
function parseUserIds(ids: readonly string[]): ReturnType<typeof parseUserId>[] {
  if (ids.length > USER_IDS_MAX)
    throw badField('userIds', `must have at most ${USER_IDS_MAX} entries`);
  return [...new Set(ids.map((id, i) => parseUserId(id, `userIds[${i}]`)))];
}
