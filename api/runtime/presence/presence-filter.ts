/**
 * Filters presence according to what each client is allowed to see. If one user blocks another, each appears to the
 * other as offline, with no last-seen time. A user who only shares presence with friends appears the same way to
 * everyone else. Clients are not notified of changes that the filter hides.
 */
import { hex } from '../../../core/bytes.ts';
import type { Timers } from '../../../core/clock.ts';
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
  readonly #byUser = new Map<string, Set<View>>();

  constructor(deps: PresenceFilterDependencies) {
    this.#deps = deps;
  }

  /**
   * Replaces the list of users that this client is watching. The client receives the current state of the newly added
   * users (or of all users if `isAnew` is set), and then any changes.
   */
  watch(client: Viewer, user: Uint8Array, users: readonly Uint8Array[], isReset = false): void {
    const view = this.#views.get(client) ?? this.#open(client, user);
    view.asked = { users, isAnew: isReset || view.asked.isAnew };
    view.retainSent(users);
    if (users.length > 0) return this.#loadRelationships(view, users);
    this.#deps.presence.watch(view, NO_USERS);
    this.#views.delete(client);
    const others = this.#byUser.get(hex(user));
    others?.delete(view);
    if (others?.size === 0) this.#byUser.delete(hex(user));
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
      for (const view of this.#byUser.get(hex(viewer)) ?? [])
        this.#loadRelationships(view, [watched]);
  }

  #open(client: Viewer, user: Uint8Array): View {
    const view = new View(client, user);
    this.#views.set(client, view);
    const others = this.#byUser.get(hex(user)) ?? new Set();
    this.#byUser.set(hex(user), others.add(view));
    return view;
  }

  /** A user's presence is not shown until we know whether the viewer is allowed to see it. */
  #loadRelationships(view: View, users: readonly Uint8Array[]): void {
    this.#deps.identity.getRelationships(view.user, users).then(
      (known) => this.#onRelationships(view, users, known),
      () =>
        this.#deps.timers.after(AGAIN_MS, () => {
          if (this.#isOpen(view)) this.#loadRelationships(view, view.asked.users);
        }),
    );
  }

  #onRelationships(view: View, users: readonly Uint8Array[], known: readonly Relationship[]): void {
    if (!this.#isOpen(view)) return;
    view.setRelationships(users, known);
    const { asked: requested } = view;
    // The client has requested different users in the meantime, and a separate response will follow for them.
    if (!requested.users.every((user) => view.hasRelationship(user))) return;
    view.asked = { users: requested.users, isAnew: false };
    if (requested.isAnew) view.clearSent();
    view.retainWatched(requested.users);
    this.#deps.presence.watch(view, requested.users, requested.isAnew);
  }

  #isOpen(view: View): boolean {
    return this.#views.get(view.client) === view;
  }
}

/** One client's view of the users that it watches. */
class View implements Watcher {
  readonly client: Viewer;
  readonly user: Uint8Array;
  asked: { readonly users: readonly Uint8Array[]; readonly isAnew: boolean } = {
    users: NO_USERS,
    isAnew: false,
  };
  /** Keyed by user ID. Undefined if the two users have no relationship. */
  readonly #relationships = new Map<string, Relationship | undefined>();
  /** The unfiltered presence. */
  readonly #unfiltered = new Map<string, UserPresence>();
  readonly #sent = new Map<string, VisiblePresence>();

  constructor(client: Viewer, user: Uint8Array) {
    this.client = client;
    this.user = user;
  }

  hasRelationship(user: Uint8Array): boolean {
    return this.#relationships.has(encodeId('usr', user));
  }

  setRelationships(users: readonly Uint8Array[], known: readonly Relationship[]): void {
    const userIds = users.map((user) => encodeId('usr', user));
    for (const userId of userIds) this.#relationships.set(userId, undefined);
    for (const one of known) this.#relationships.set(encodeId('usr', one.user), one);
    this.#sendChanges(userIds.flatMap((userId) => this.#unfiltered.get(userId) ?? []));
  }

  /** Forgets what was sent to the client, so that the presence of all users is sent again. */
  clearSent(): void {
    this.#sent.clear();
  }

  /** The client has discarded its state for all users except these, so the others are resent if it requests them again. */
  retainSent(users: readonly Uint8Array[]): void {
    retainOnly(this.#sent, users);
  }

  /** Stops watching all users except these. No more updates are sent for the others. */
  retainWatched(users: readonly Uint8Array[]): void {
    retainOnly(this.#unfiltered, users);
    retainOnly(this.#relationships, users);
  }

  onPresence(users: readonly UserPresence[]): void {
    for (const user of users) this.#unfiltered.set(user.userId, user);
    this.#sendChanges(users);
  }

  #sendChanges(users: readonly UserPresence[]): void {
    const changes = users
      .map((user) => applyVisibility(this.#relationships.get(user.userId), user))
      .filter((shown) => !isSame(this.#sent.get(shown.userId), shown));
    for (const shown of changes) this.#sent.set(shown.userId, shown);
    if (changes.length > 0) this.client.onPresence(changes);
  }
}

function retainOnly(byUser: Map<string, unknown>, users: readonly Uint8Array[]): void {
  const kept = new Set(users.map((user) => encodeId('usr', user)));
  for (const userId of byUser.keys()) if (!kept.has(userId)) byUser.delete(userId);
}

function applyVisibility(
  acquaintance: Relationship | undefined,
  { friendsOnly, ...user }: UserPresence,
): VisiblePresence {
  const isOpen = friendsOnly !== true || acquaintance?.isFriend === true;
  if (isOpen && acquaintance?.isBlocked !== true) return user;
  return { ...user, status: 'offline', lastSeenTimeMs: 0 };
}

function isSame(before: VisiblePresence | undefined, now: VisiblePresence): boolean {
  return (
    before?.status === now.status &&
    before.lastSeenTimeMs === now.lastSeenTimeMs &&
    before.updateTimeMs === now.updateTimeMs
  );
}
