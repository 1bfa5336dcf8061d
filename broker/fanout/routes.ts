/**
 * Maps users to the gateways that serve them. A gateway assigns each of its users a handle, a 4-byte number that
 * identifies the user in frames.
 */
import { IdMap } from '../../core/collections/id-map.ts';
import type { SlabWriter } from '../../core/wire/record.ts';

/** The fan-out side of the Link to a gateway. */
export interface Outlet {
  readonly out: SlabWriter;
  /** False while the gateway is lagging. */
  readonly isWritable: boolean;
  /**
   * Call this before each push, with the index of the log entry that causes it, or 0 if there is none. If it returns
   * false, skip the push. The feed then replays the entry later or announces a gap.
   */
  admit(shard: number, index: number): boolean;
  /** The recipient handles collected for the current plan. Empty when no plan is in progress. */
  readonly planned: number[];
  /** True once the gateway has sent an arrival query. Internal services never do. */
  readonly takesArrivals: boolean;
  /** True if the gateway has requested `membership` records. */
  readonly takesMemberships?: boolean;
  /** False if the gateway lags so far that even pushes that cannot wait are dropped. */
  readonly hasQueueRoom?: boolean;
}

export interface Route {
  readonly outlet: Outlet;
  readonly handle: number;
}

interface UserRoutes {
  readonly user: Uint8Array;
  readonly routes: Route[];
}

interface Subscription {
  readonly conversation: Uint8Array;
  readonly outlets: Set<Outlet>;
}

export class Routes {
  readonly #users = new IdMap<UserRoutes>();
  readonly #handles = new Map<Outlet, Map<number, UserRoutes>>();
  readonly #followed = new IdMap<Subscription>();
  readonly #following = new Map<Outlet, Set<Uint8Array>>();

  /** The number of users connected to at least one gateway. */
  get userCount(): number {
    return this.#users.size;
  }

  get(user: Uint8Array): readonly Route[] | undefined {
    return this.#users.get(user)?.routes;
  }

  /** If the handle belongs to another user, it is reassigned to `user`. */
  add(outlet: Outlet, handle: number, user: Uint8Array): void {
    const handles = this.#getHandles(outlet);
    if (handles.has(handle)) this.remove(outlet, handle);
    let served = this.#users.get(user);
    if (served === undefined) {
      served = { user: user.slice(), routes: [] };
      this.#users.set(served.user, served);
    }
    served.routes.push({ outlet, handle });
    handles.set(handle, served);
  }

  remove(outlet: Outlet, handle: number): void {
    const handles = this.#handles.get(outlet);
    const served = handles?.get(handle);
    if (handles === undefined || served === undefined) return;
    handles.delete(handle);
    const at = served.routes.findIndex(
      (route) => route.outlet === outlet && route.handle === handle,
    );
    served.routes.splice(at, 1);
    if (served.routes.length === 0) this.#users.delete(served.user);
  }

  /** Routes all of the conversation's rows to this gateway, because an internal service has subscribed to it. */
  follow(outlet: Outlet, conversation: Uint8Array): void {
    let followed = this.#followed.get(conversation);
    if (followed === undefined) {
      followed = { conversation: conversation.slice(), outlets: new Set() };
      this.#followed.set(followed.conversation, followed);
    }
    followed.outlets.add(outlet);
    const following = this.#following.get(outlet) ?? new Set();
    this.#following.set(outlet, following.add(followed.conversation));
  }

  unfollow(outlet: Outlet, conversation: Uint8Array): void {
    const followed = this.#followed.get(conversation);
    if (followed === undefined) return;
    followed.outlets.delete(outlet);
    this.#following.get(outlet)?.delete(followed.conversation);
    if (followed.outlets.size === 0) this.#followed.delete(conversation);
  }

  /** Returns the gateways that are subscribed to the conversation. Skips the lookup if there are no subscriptions at all. */
  getFollowers(conversation: Uint8Array): ReadonlySet<Outlet> | undefined {
    return this.#followed.size === 0 ? undefined : this.#followed.get(conversation)?.outlets;
  }

  /** Removes all of a gateway's subscriptions when its Link closes. */
  unfollowAll(outlet: Outlet): void {
    for (const conversation of [...(this.#following.get(outlet) ?? [])])
      this.unfollow(outlet, conversation);
    this.#following.delete(outlet);
  }

  /** Removes all of a gateway's routes, either because it is about to resend them or because its Link has closed. */
  drop(outlet: Outlet): void {
    for (const handle of [...(this.#handles.get(outlet)?.keys() ?? [])])
      this.remove(outlet, handle);
    this.#handles.delete(outlet);
  }

  #getHandles(outlet: Outlet): Map<number, UserRoutes> {
    let handles = this.#handles.get(outlet);
    if (handles === undefined) {
      handles = new Map();
      this.#handles.set(outlet, handles);
    }
    return handles;
  }
}
