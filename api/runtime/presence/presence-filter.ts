/**
 * Filters presence according to what each client is allowed to see. If one user blocks another, each appears to the
 * other as offline, with no last-seen time. A user who only shares presence with friends appears the same way to
 * everyone else. Clients are not notified of changes that the filter hides.
 */
import type { Timers } from '../../../core/clock.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import { encodeId } from '../../../core/ids.ts';
import type { Relationship, IdentityPort } from '../../routines/ports.ts';
import type { VisiblePresence } from '../../methods/contract.ts';
import type { Presence } from './presence.ts';
import type { UserPresence, Watcher } from './watched-users.ts';

interface PresenceFilterDependencies {
  readonly presence: Pick<Presence, 'watch' | 'read'>;
  readonly identity: Pick<IdentityPort, 'getRelationships'>;
  readonly timers: Timers;
}

/** The recipient of a `View`'s updates. */
interface Viewer {
  onPresence(users: readonly VisiblePresence[]): void;
}

const AGAIN_MS = 5_000;
const NO_USERS: readonly Uint8Array[] = [];

export class PresenceFilter {
  readonly #deps: PresenceFilterDependencies;
  readonly #views = new Map<Viewer, View>();
  readonly #byUser = new IdMap<readonly View[]>();

  constructor(deps: PresenceFilterDependencies) {
    this.#deps = deps;
  }

  /**
   * Replaces the list of users that this client is watching. The client receives the current state of the newly added
   * users (or of all users if `isAnew` is set), and then any changes.
   */
  watch(client: Viewer, user: Uint8Array, users: readonly Uint8Array[], isReset = false): void {
    const view = this.#views.get(client) ?? this.#open(client, user);
    view.request = { users, isReset: isReset || view.request?.isReset === true };
    view.retainSent(users);
    if (users.length > 0) return this.#loadRelationships(view, users);
    this.#deps.presence.watch(view, NO_USERS);
    this.#views.delete(client);
    const others = this.#byUser.get(user)?.filter((other) => other !== view) ?? [];
    if (others.length === 0) this.#byUser.delete(user);
    else this.#byUser.set(user, others);
  }

  /** Reads the current presence of these users, as seen by `user`. */
  read(
    user: Uint8Array,
    users: readonly Uint8Array[],
    done: (people: readonly VisiblePresence[]) => void,
  ): void {
    this.#deps.identity.getRelationships(user, users).then(
      (known) => {
        const acquaintances = new Map(known.map((one) => [encodeId('usr', one.user), one]));
        this.#deps.presence.read(users, (people) =>
          done(people.map((person) => applyVisibility(acquaintances.get(person.userId), person))),
        );
      },
      () => done([]),
    );
  }

  /** Called when one of the two users changes their contact entry for the other. */
  onContactChange(user: Uint8Array, other: Uint8Array): void {
    for (const [viewer, watched] of [
      [user, other],
      [other, user],
    ] as const)
      for (const view of this.#byUser.get(viewer) ?? []) this.#loadRelationships(view, [watched]);
  }

  #open(client: Viewer, user: Uint8Array): View {
    const view = new View(client, user);
    this.#views.set(client, view);
    this.#byUser.set(user, this.#byUser.get(user)?.concat(view) ?? [view]);
    return view;
  }

  /** A user's presence is not shown until we know whether the viewer is allowed to see it. */
  #loadRelationships(view: View, users: readonly Uint8Array[]): void {
    this.#deps.identity.getRelationships(view.user, users).then(
      (known) => this.#onRelationships(view, users, known),
      () =>
        this.#deps.timers.after(AGAIN_MS, () => {
          if (this.#isOpen(view)) this.#loadRelationships(view, view.request?.users ?? users);
        }),
    );
  }

  #onRelationships(view: View, users: readonly Uint8Array[], known: readonly Relationship[]): void {
    if (!this.#isOpen(view)) return;
    view.setRelationships(users, known);
    const { request } = view;
    if (request === undefined) return;
    // The client has requested different users in the meantime, and a separate response will follow for them.
    if (!request.users.every((user) => view.hasRelationship(user))) return;
    view.request = undefined;
    if (request.isReset) view.retainSent(NO_USERS);
    view.retainWatched(request.users);
    this.#deps.presence.watch(view, request.users, request.isReset);
  }

  #isOpen(view: View): boolean {
    return this.#views.get(view.client) === view;
  }
}

interface ViewedUser {
  /** Undefined if the two users have no relationship. */
  relationship: Relationship | undefined;
  unfiltered: UserPresence | undefined;
  sent: VisiblePresence | undefined;
}

/** One client's view of the users that it watches. */
class View implements Watcher {
  readonly client: Viewer;
  readonly user: Uint8Array;
  /** The client's latest list, until the relationships with its users are known. */
  request: { readonly users: readonly Uint8Array[]; readonly isReset: boolean } | undefined;
  /** The users whose relationship is known, keyed by user ID. */
  readonly #users = new Map<string, ViewedUser>();

  constructor(client: Viewer, user: Uint8Array) {
    this.client = client;
    this.user = user;
  }

  hasRelationship(user: Uint8Array): boolean {
    return this.#users.has(encodeId('usr', user));
  }

  setRelationships(users: readonly Uint8Array[], known: readonly Relationship[]): void {
    const relationships = new Map(known.map((one) => [encodeId('usr', one.user), one]));
    const states: UserPresence[] = [];
    for (const userId of encodeUserIds(users)) {
      const relationship = relationships.get(userId);
      const viewed = this.#users.get(userId);
      if (viewed !== undefined) viewed.relationship = relationship;
      else if (this.request !== undefined)
        this.#users.set(userId, { relationship, unfiltered: undefined, sent: undefined });
      if (viewed?.unfiltered !== undefined) states.push(viewed.unfiltered);
    }
    this.onPresence(states);
  }

  /** The client has discarded its state for all users except these, so the others are resent if it requests them again. */
  retainSent(users: readonly Uint8Array[]): void {
    if (this.#users.size === 0) return;
    const kept = encodeUserIds(users);
    for (const [userId, viewed] of this.#users) if (!kept.has(userId)) viewed.sent = undefined;
  }

  /** Stops watching all users except these. No more updates are sent for the others. */
  retainWatched(users: readonly Uint8Array[]): void {
    const kept = encodeUserIds(users);
    for (const userId of this.#users.keys()) if (!kept.has(userId)) this.#users.delete(userId);
  }

  onPresence(users: readonly UserPresence[]): void {
    const changes: VisiblePresence[] = [];
    for (const user of users) {
      const viewed = this.#users.get(user.userId);
      if (viewed === undefined) continue;
      const shown = applyVisibility(viewed.relationship, user);
      if (!isSame(viewed.sent, shown)) changes.push(shown);
      viewed.unfiltered = user;
      viewed.sent = shown;
    }
    if (changes.length > 0) this.client.onPresence(changes);
  }
}

function encodeUserIds(users: readonly Uint8Array[]): ReadonlySet<string> {
  return new Set(users.map((user) => encodeId('usr', user)));
}

function applyVisibility(
  acquaintance: Relationship | undefined,
  presence: UserPresence,
): VisiblePresence {
  const isBlocked = acquaintance?.isBlocked === true;
  // In the usual case, all viewers share one object.
  if (presence.friendsOnly === undefined && !isBlocked) return presence;
  const { friendsOnly: _, ...user } = presence;
  if (!isBlocked && acquaintance?.isFriend === true) return user;
  return { ...user, status: 'offline', lastSeenTimeMs: 0 };
}

function isSame(before: VisiblePresence | undefined, now: VisiblePresence): boolean {
  return (
    before?.status === now.status &&
    before.lastSeenTimeMs === now.lastSeenTimeMs &&
    before.updateTimeMs === now.updateTimeMs
  );
}
