/**
 * Contacts: friends and blocks. The database row is the source of truth for lists and visibility. The conversation log
 * enforces blocks on its own, and each change is propagated to it before the call returns. `reconcile` propagates the
 * changes from calls that were interrupted before that step.
 */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError, fieldError } from '../../../../core/errors.ts';
import { CONTACT_STATES } from '../../../../core/rules/field-limits.ts';
import type { UserId } from '../../../../core/ids.ts';
import { isDelayedByQuarantine } from '../../../../core/quarantine-error.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';
import type { PgContacts } from './pg-contacts.ts';
import type { VisibilityFilter } from '../app-users/user-boundary.ts';
import {
  type Caller,
  type Contact,
  type ContactChange,
  type ContactsPage,
  type ListContactsRequest,
  type Relation,
} from '../contract.ts';
import { parseUserId } from '../new-ids.ts';

interface ContactsDependencies {
  readonly store: PgContacts;
  readonly accounts: Pick<PgAccounts, 'findAccounts'>;
  readonly clock: Clock;
  readonly filterVisible: VisibilityFilter;
  /** Propagates a contact change to the conversation log. Rejects if the outcome is unknown. */
  readonly propagateContact: (change: ContactChange) => Promise<void>;
}

/** Includes removed contacts, which are purged after a while. */
const CONTACTS_MAX = 5_000;
/** Anyone with a link can create guests, and each block takes space in a log. */
const GUEST_CONTACTS_MAX = 100;
const PAGE_MAX = 200;
const RELATIONS_MAX = 500;
const ENDED_KEPT_MS = 31 * 24 * 3_600_000;
/** A device that has been offline for longer than this refetches all contacts. */
const SINCE_MS_MAX = 30 * 24 * 3_600_000;
/** The maximum delay before another node's row becomes visible, allowing for clock skew and slow writes. */
const LATE_MS = 60_000;
/** After this long, a call has either notified the log or been aborted. */
const SETTLED_AFTER_MS = 60_000;
const SETTLED_AT_ONCE_MAX = 200;

/** The contents of a page token: which contacts were requested, when the first page was read, and the last key returned. */
interface PageCursor {
  readonly sinceMs: number | undefined;
  readonly beganMs: number;
  readonly after: string;
}

export class Contacts {
  readonly #deps: ContactsDependencies;

  constructor(deps: ContactsDependencies) {
    this.#deps = deps;
  }

  async set(caller: Caller, id: string, text: string): Promise<Contact> {
    const { store, accounts, clock, filterVisible, propagateContact } = this.#deps;
    const userId = parseUserId(id, 'userId');
    const state = CONTACT_STATES.find((each) => each === (text === '' ? 'none' : text));
    if (state === undefined)
      throw new ParleyError('UNKNOWN_FIELD', `state must be one of ${CONTACT_STATES.join(', ')}`, {
        path: 'state',
      });
    if (userId === caller.userId)
      throw fieldError('userId', 'you cannot add yourself as a contact');
    const visible = await filterVisible(caller.userId, [userId]);
    const found = await accounts.findAccounts([caller.userId, ...visible]);
    const kinds = new Map(found.map((account) => [account.userId, account.kind]));
    const isGuest = kinds.get(caller.userId) === 'guest';
    if (isGuest && state === 'friend')
      throw new ParleyError('SCOPE_REQUIRED', 'guests cannot add friends: an account is required');
    const kind = kinds.get(userId) ?? 'deleted';
    if (kind === 'deleted' || (kind === 'guest' && state === 'friend'))
      throw new ParleyError('USER_UNKNOWN', 'there is no user with this id');
    const countMax = isGuest ? GUEST_CONTACTS_MAX : CONTACTS_MAX;
    const wanted = { ownerId: caller.userId, userId, state, updateTimeMs: clock.nowMs() };
    const written = await store.setContact(wanted, countMax);
    if (written === 'full')
      throw new ParleyError('QUOTA_EXCEEDED', `you can have at most ${countMax} contacts`);
    await propagateContact(written);
    await store.markSettled(written);
    return toContact(written);
  }

  async list(caller: Caller, request: ListContactsRequest): Promise<ContactsPage> {
    const { store, clock } = this.#deps;
    const place =
      request.pageToken === ''
        ? this.#createCursor(request.since)
        : decodePageToken(request.pageToken);
    const { sinceMs, beganMs, after } = place;
    const limit = Math.min(
      PAGE_MAX,
      request.pageSize > 0 ? Math.trunc(request.pageSize) : PAGE_MAX,
    );
    const found = await store.listContacts(caller.userId, { sinceMs, after, limit: limit + 1 });
    const shown = found.slice(0, limit);
    const isLast = found.length <= limit;
    const next = { sinceMs, beganMs, after: shown.at(-1)?.key ?? after };
    return {
      contacts: shown.map(toContact),
      nextPageToken: isLast ? '' : encodePageToken(next),
      syncToken: isLast ? `c${Math.min(beganMs, clock.nowMs())}` : '',
      whole: sinceMs === undefined,
    };
  }

  async getRelations(viewer: UserId, userIds: readonly UserId[]): Promise<readonly Relation[]> {
    if (userIds.length > RELATIONS_MAX)
      throw fieldError('ids', `at most ${RELATIONS_MAX} ids are allowed per request`);
    const others = userIds.filter((userId) => userId !== viewer);
    if (others.length === 0) return [];
    const found = new Map<UserId, Relation>();
    for (const { ownerId, userId, state } of await this.#deps.store.listBetween(viewer, others)) {
      const other = ownerId === viewer ? userId : ownerId;
      const known = found.get(other) ?? { userId: other, isBlocked: false, isFriend: false };
      found.set(other, {
        ...known,
        ...(state === 'blocked' && ownerId === other && { blocksViewer: true }),
        isBlocked: known.isBlocked || state === 'blocked',
        isFriend: known.isFriend || (state === 'friend' && ownerId === other),
      });
    }
    return [...found.values()];
  }

  async reconcile(): Promise<void> {
    const { store, clock, propagateContact } = this.#deps;
    const beforeMs = clock.nowMs() - SETTLED_AFTER_MS;
    for (const change of await store.listUnsettled(beforeMs, SETTLED_AT_ONCE_MAX)) {
      try {
        await propagateContact(change);
        await store.markAllSettled(change);
      } catch (error) {
        if (!isDelayedByQuarantine(error)) throw error;
      }
    }
  }

  async maintain(): Promise<void> {
    await this.#deps.store.pruneContacts(this.#deps.clock.nowMs() - ENDED_KEPT_MS);
  }

  #createCursor(since: string): PageCursor {
    const nowMs = this.#deps.clock.nowMs();
    const tokenMs = Number(/^c(\d{1,16})$/.exec(since)?.[1] ?? 0);
    // A token from a clock that was ahead would skip the changes since then.
    const isKept = tokenMs > nowMs - SINCE_MS_MAX && tokenMs <= nowMs + LATE_MS / 2;
    return { sinceMs: isKept ? tokenMs - LATE_MS : undefined, beganMs: nowMs, after: '' };
  }
}

function toContact({ userId, state, updateTimeMs }: Contact): Contact {
  return { userId, state, updateTimeMs };
}

function encodePageToken({ sinceMs, beganMs, after }: PageCursor): string {
  return `${sinceMs ?? ''}.${beganMs}.${after}`;
}

/** Callers can only list their own contacts, so forging a page token does not reveal anything. */
function decodePageToken(token: string): PageCursor {
  const parts = /^(\d{0,16})\.(\d{1,16})\.([0-9a-f]{32})$/.exec(token);
  if (parts === null)
    throw new ParleyError('BAD_PAGE_TOKEN', 'this page token is not valid for this list');
  const [, since = '', began = '', after = ''] = parts;
  return { sinceMs: since === '' ? undefined : Number(since), beganMs: Number(began), after };
}
