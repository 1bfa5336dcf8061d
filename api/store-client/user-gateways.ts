/**
 * Reaches the gateways of particular users through a shard leader that holds their routes
 * (broker/runtime/links/user-relay.ts). Calls every node instead if that leader is unknown, slow or rejects the request.
 */
import type { Clock, Timers } from '../../core/clock.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeId, getSlot } from '../../core/ids.ts';
import { decodeConnections, type LiveConnection } from '../../core/wire/live-connection.ts';
import { counter, type Metered, type MetricSample } from '../../core/monitoring/observe.ts';
import { RELAY_QUERY } from '../../core/wire/query.ts';
import { encodeHint, type UserHint } from '../../core/wire/user-hint.ts';
import { joinIds } from '../sync/changes.ts';
import type { Stores } from './stores.ts';

interface UserGatewaysOptions {
  readonly stores: Pick<Stores, 'query' | 'getLeader' | 'shardCount' | 'count'>;
  /** Lists all nodes, including this one. */
  readonly membership: { readonly nodes: readonly number[] };
  readonly nodes: {
    /** Never rejects. */
    broadcastHint(hint: UserHint): Promise<void>;
    getLiveConnections(
      node: number,
      users: readonly Uint8Array[],
    ): Promise<readonly LiveConnection[]>;
  };
  readonly clock: Clock;
  readonly timers: Timers;
}

interface RoutedUser {
  readonly user: Uint8Array;
  /** The ID of the user or of one of the user's conversations. The leader of its shard holds the user's routes. */
  readonly key: Uint8Array;
}

type OnConnections = (connections: readonly LiveConnection[]) => void;

/** Longer than a leader waits for its gateways. */
const LEADER_MS_MAX = 1500;
const NODE_MS_MAX = 250;
/** How long a node is skipped after it has failed to respond once. */
const SILENT_MS = 5_000;
const USERS_AT_ONCE = 5_000;
/** Hints are dropped while broadcasts have this many calls in flight, because they would add to an overload. */
export const BROADCAST_CALLS_MAX = 4096;

export class UserGateways implements Metered {
  readonly #options: UserGatewaysOptions;
  readonly #skipUntilMs = new Map<number, number>();
  readonly #broadcasts = { hint: 0, devices: 0 };
  #hintsInFlight = 0;
  #droppedHints = 0;

  constructor(options: UserGatewaysOptions) {
    this.#options = options;
  }

  /** A hint can be lost, and arrives twice if the leader is slow. Never rejects. */
  async sendHint(hint: UserHint): Promise<void> {
    const { nodes, membership } = this.#options;
    if (this.#isAlone) return nodes.broadcastHint(hint);
    const user = decodeId('usr', hint.userId);
    if (user === undefined) return;
    if ((await this.#queryLeader('hint', user, encodeHint(hint))) !== undefined) return;
    if (this.#hintsInFlight * membership.nodes.length >= BROADCAST_CALLS_MAX) {
      this.#droppedHints++;
      return;
    }
    this.#broadcasts.hint++;
    this.#hintsInFlight++;
    await nodes.broadcastHint(hint);
    this.#hintsInFlight--;
  }

  /** Calls `onFound` as each response arrives, because its times are relative. Omits gateways that respond too late. */
  async findDevices(users: readonly RoutedUser[], onFound: OnConnections): Promise<void> {
    for (let at = 0; at < users.length; at += USERS_AT_ONCE) {
      const batch = users.slice(at, at + USERS_AT_ONCE);
      const remaining = this.#isAlone ? batch : await this.#findThroughLeaders(batch, onFound);
      if (remaining.length === 0) continue;
      if (!this.#isAlone) this.#broadcasts.devices++;
      const ids = remaining.map(({ user }) => user);
      const { nodes } = this.#options.membership;
      await Promise.all(nodes.map(async (node) => onFound(await this.#queryNode(node, ids))));
    }
  }

  metrics(): readonly MetricSample[] {
    return [
      ...Object.entries(this.#broadcasts).map(([kind, count]) => ({
        ...counter(
          'parley_node_broadcasts_total',
          'Hints and device lookups sent to every node because no shard leader forwarded them',
          count,
        ),
        labels: { kind },
      })),
      counter(
        'parley_node_hints_dropped_total',
        'Hints dropped because too many broadcasts were in flight',
        this.#droppedHints,
      ),
    ];
  }

  /** A single node calls its own gateways, which does not wake the store. */
  get #isAlone(): boolean {
    const { stores, membership } = this.#options;
    return stores.count === 1 && membership.nodes.length === 1;
  }

  /** Returns the users for whom no leader responded. */
  async #findThroughLeaders(
    users: readonly RoutedUser[],
    onFound: OnConnections,
  ): Promise<RoutedUser[]> {
    const byShard = new Map<number, [RoutedUser, ...RoutedUser[]]>();
    for (const user of users) {
      const shard = getSlot(user.key) % this.#options.stores.shardCount;
      const group = byShard.get(shard);
      if (group === undefined) byShard.set(shard, [user]);
      else group.push(user);
    }
    const remaining = [...byShard.values()].map(async (group) => {
      const ids = joinIds(group.map(({ user }) => user));
      const response = await this.#queryLeader('devices', group[0].key, ids);
      if (response === undefined) return group;
      onFound(decodeConnections(response));
      return [];
    });
    return (await Promise.all(remaining)).flat();
  }

  async #queryLeader(
    method: keyof typeof RELAY_QUERY,
    key: Uint8Array,
    request: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const { stores, timers } = this.#options;
    if (stores.getLeader(key) < 0) return undefined;
    const header = { number: RELAY_QUERY[method], key, user: key, device: NO_ID, isPart: true };
    return new Promise((resolve) => {
      const deadline = timers.after(LEADER_MS_MAX, () => resolve(undefined));
      stores.query(header, request, (outcome) => {
        deadline.cancel();
        resolve(outcome instanceof ParleyError ? undefined : outcome.bytes);
      });
    });
  }

  async #queryNode(node: number, users: readonly Uint8Array[]): Promise<readonly LiveConnection[]> {
    const { clock, timers, nodes } = this.#options;
    if ((this.#skipUntilMs.get(node) ?? 0) > clock.monotonicMs()) return [];
    const found = await new Promise<readonly LiveConnection[] | undefined>((resolve) => {
      const deadline = timers.after(NODE_MS_MAX, () => resolve(undefined));
      void nodes
        .getLiveConnections(node, users)
        .then(resolve, () => resolve(undefined))
        .finally(() => deadline.cancel());
    });
    if (found === undefined) this.#skipUntilMs.set(node, clock.monotonicMs() + SILENT_MS);
    return found ?? [];
  }
}
