/**
 * Filters presence by what each client may see. If one user blocks another, each appears to the other as offline with a
 * hidden last-seen time. A user who shares presence only with friends appears that way to everyone else. A client is
 * not notified of changes that the filter hides.
 */
import { hex } from '../../core/bytes.ts';
import type { Timers } from '../../core/clock.ts';
import { encodeId } from '../../core/ids.ts';
import type { Acquaintance, IdentityPort } from '../ports.ts';
import type { ShownPresence } from '../api/contract.ts';
import type { Presence } from './presence.ts';
import type { PresentPerson, Watcher } from './watched-people.ts';

interface ShownPeopleParts {
  readonly presence: Pick<Presence, 'watch' | 'read'>;
  readonly identity: Pick<IdentityPort, 'acquaintances'>;
  readonly timers: Timers;
}

/** The recipient of a `View`'s updates. */
interface Viewer {
  presence(people: readonly ShownPresence[]): void;
}

const AGAIN_MS = 5_000;
const NOBODY: readonly Uint8Array[] = [];

export class ShownPeople {
  readonly #parts: ShownPeopleParts;
  readonly #views = new Map<Viewer, View>();
  readonly #byUser = new Map<string, Set<View>>();

  constructor(parts: ShownPeopleParts) {
    this.#parts = parts;
  }

  /**
   * Replaces the list of users that this user's client watches. The client receives the state of newly added users (all
   * users if `isAnew` is set), followed by changes.
   */
  watch(client: Viewer, user: Uint8Array, users: readonly Uint8Array[], isAnew = false): void {
    const view = this.#views.get(client) ?? this.#open(client, user);
    view.asked = { users, isAnew: isAnew || view.asked.isAnew };
    view.tellOnly(users);
    if (users.length > 0) return this.#learn(view, users);
    this.#parts.presence.watch(view, NOBODY);
    this.#views.delete(client);
    const others = this.#byUser.get(hex(user));
    others?.delete(view);
    if (others?.size === 0) this.#byUser.delete(hex(user));
  }

  /** Reads the current presence of these users as visible to `user`. */
  read(
    user: Uint8Array,
    users: readonly Uint8Array[],
    done: (people: readonly ShownPresence[]) => void,
  ): void {
    this.#parts.identity.acquaintances(user, users).then(
      (known) => {
        const acquaintances = new Map(known.map((one) => [encodeId('usr', one.user), one]));
        this.#parts.presence.read(users, (people) =>
          done(people.map((person) => shownTo(acquaintances.get(person.userId), person))),
        );
      },
      () => done([]),
    );
  }

  /** Called when one of the two users changes their contact entry for the other. */
  changed(user: Uint8Array, other: Uint8Array): void {
    for (const [viewer, watched] of [
      [user, other],
      [other, user],
    ] as const)
      for (const view of this.#byUser.get(hex(viewer)) ?? []) this.#learn(view, [watched]);
  }

  #open(client: Viewer, user: Uint8Array): View {
    const view = new View(client, user);
    this.#views.set(client, view);
    const others = this.#byUser.get(hex(user)) ?? new Set();
    this.#byUser.set(hex(user), others.add(view));
    return view;
  }

  /** No presence is shown for a user until its visibility is known. */
  #learn(view: View, users: readonly Uint8Array[]): void {
    this.#parts.identity.acquaintances(view.user, users).then(
      (known) => this.#known(view, users, known),
      () =>
        this.#parts.timers.after(AGAIN_MS, () => {
          if (this.#isOpen(view)) this.#learn(view, view.asked.users);
        }),
    );
  }

  #known(view: View, users: readonly Uint8Array[], known: readonly Acquaintance[]): void {
    if (!this.#isOpen(view)) return;
    view.learn(users, known);
    const { asked } = view;
    // The client has requested different users in the meantime, and a separate response will follow for them.
    if (!asked.users.every((user) => view.knows(user))) return;
    view.asked = { users: asked.users, isAnew: false };
    if (asked.isAnew) view.forget();
    view.watchOnly(asked.users);
    this.#parts.presence.watch(view, asked.users, asked.isAnew);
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
    users: NOBODY,
    isAnew: false,
  };
  /** Keyed by user ID. Undefined if the two users have no relationship. */
  readonly #acquaintances = new Map<string, Acquaintance | undefined>();
  /** The unfiltered presence. */
  readonly #people = new Map<string, PresentPerson>();
  readonly #told = new Map<string, ShownPresence>();

  constructor(client: Viewer, user: Uint8Array) {
    this.client = client;
    this.user = user;
  }

  knows(user: Uint8Array): boolean {
    return this.#acquaintances.has(encodeId('usr', user));
  }

  learn(users: readonly Uint8Array[], known: readonly Acquaintance[]): void {
    const asked = users.map((user) => encodeId('usr', user));
    for (const userId of asked) this.#acquaintances.set(userId, undefined);
    for (const one of known) this.#acquaintances.set(encodeId('usr', one.user), one);
    this.#tell(asked.flatMap((userId) => this.#people.get(userId) ?? []));
  }

  /** Causes all users to be sent to the client again. */
  forget(): void {
    this.#told.clear();
  }

  /** The client has discarded its state for all other users, so that state is resent if the client requests them again. */
  tellOnly(users: readonly Uint8Array[]): void {
    keepOnly(this.#told, users);
  }

  /** Drops all other users. No more updates are sent for them. */
  watchOnly(users: readonly Uint8Array[]): void {
    keepOnly(this.#people, users);
    keepOnly(this.#acquaintances, users);
  }

  presence(people: readonly PresentPerson[]): void {
    for (const person of people) this.#people.set(person.userId, person);
    this.#tell(people);
  }

  #tell(people: readonly PresentPerson[]): void {
    const news = people
      .map((person) => shownTo(this.#acquaintances.get(person.userId), person))
      .filter((shown) => !isSame(this.#told.get(shown.userId), shown));
    for (const shown of news) this.#told.set(shown.userId, shown);
    if (news.length > 0) this.client.presence(news);
  }
}

function keepOnly(byUser: Map<string, unknown>, users: readonly Uint8Array[]): void {
  const kept = new Set(users.map((user) => encodeId('usr', user)));
  for (const userId of byUser.keys()) if (!kept.has(userId)) byUser.delete(userId);
}

function shownTo(
  acquaintance: Acquaintance | undefined,
  { friendsOnly, ...person }: PresentPerson,
): ShownPresence {
  const isOpen = friendsOnly !== true || acquaintance?.isFriend === true;
  if (isOpen && acquaintance?.isBlocked !== true) return person;
  return { ...person, status: 'offline', lastSeenTimeMs: 0 };
}

function isSame(before: ShownPresence | undefined, now: ShownPresence): boolean {
  return (
    before?.status === now.status &&
    before.lastSeenTimeMs === now.lastSeenTimeMs &&
    before.updateTimeMs === now.updateTimeMs
  );
}
