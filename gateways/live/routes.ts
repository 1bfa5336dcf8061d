/**
 * Tracks the users and devices that this gateway serves. Each user has a handle and any number of connections, while
 * each device has a single connection. Handles are never reused, so anything that a store sends to a stale handle is
 * dropped.
 */
import { hex } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import type { Connection } from './connection.ts';
import type { Caller } from '../../api/methods/caller.ts';

interface RoutedUser {
  readonly handle: number;
  readonly user: Uint8Array;
  readonly key: string;
  /** The array is replaced rather than mutated, so that iteration does not skip a connection when another connection closes. */
  connections: readonly Connection[];
}

const HANDLE_MAX = 0xffffffff;

export class Routes {
  readonly #byHandle = new Map<number, RoutedUser>();
  readonly #byUser = new Map<string, RoutedUser>();
  readonly #byDevice = new Map<string, Connection>();
  #lastHandle = 0;

  get userCount(): number {
    return this.#byUser.size;
  }

  /**
   * Returns the user's route, whether the route is new, and any previous connection from the same device, which the
   * caller must close.
   */
  add(
    caller: Caller,
    connection: Connection,
  ): {
    readonly route: RoutedUser;
    readonly isNew: boolean;
    readonly replaced: Connection | undefined;
  } {
    const key = hex(caller.user);
    let route = this.#byUser.get(key);
    const isNew = route === undefined;
    if (route === undefined) {
      invariant(this.#lastHandle < HANDLE_MAX, 'routes.handles-left');
      route = { handle: ++this.#lastHandle, user: caller.user, key, connections: [] };
      this.#byUser.set(key, route);
      this.#byHandle.set(route.handle, route);
    }
    const device = hex(caller.device);
    const replaced = this.#byDevice.get(device);
    this.#byDevice.set(device, connection);
    // Unlike a spread, `concat` leaves no spare capacity.
    route.connections = route.connections.concat(connection);
    return { route, isNew, replaced };
  }

  /** Returns the user's handle if this was their last connection, or 0 otherwise. */
  remove(caller: Caller, connection: Connection): number {
    const device = hex(caller.device);
    if (this.#byDevice.get(device) === connection) this.#byDevice.delete(device);
    const route = this.#byUser.get(hex(caller.user));
    if (route?.connections.includes(connection) !== true) return 0;
    route.connections = route.connections.filter((other) => other !== connection);
    if (route.connections.length > 0) return 0;
    this.#byUser.delete(route.key);
    this.#byHandle.delete(route.handle);
    return route.handle;
  }

  getByDevice(device: Uint8Array): Connection | undefined {
    return this.#byDevice.get(hex(device));
  }

  getByHandle(handle: number): readonly Connection[] {
    return this.#byHandle.get(handle)?.connections ?? NO_CONNECTIONS;
  }

  getByUser(user: Uint8Array): readonly Connection[] {
    return this.#byUser.get(hex(user))?.connections ?? NO_CONNECTIONS;
  }

  find(user: Uint8Array): RoutedUser | undefined {
    return this.#byUser.get(hex(user));
  }

  all(): readonly RoutedUser[] {
    return [...this.#byHandle.values()];
  }
}

const NO_CONNECTIONS: readonly Connection[] = [];
