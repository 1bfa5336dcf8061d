/**
 * Forwards hints and device lookups to the gateways that hold the users' routes. Nothing is logged. If the routes may be
 * incomplete, the request is rejected before anything is forwarded, and its sender calls
 * every node instead.
 */
import { EMPTY } from '../../../core/bytes.ts';
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { ID_BYTES, splitRawIds } from '../../../core/ids.ts';
import { decodeConnections, encodeConnections } from '../../../core/wire/live-connection.ts';
import { RECORD } from '../../../core/wire/record.ts';
import type { Outlet, Routes } from '../../fanout/routes.ts';
import { REJECTIONS } from '../commands/rejections.ts';
import type { QueryReply } from '../contract.ts';

interface UserRelayOptions {
  readonly routes: Routes;
  readonly getShard: (key: Uint8Array) => number;
  readonly isLeading: (shard: number) => boolean;
  readonly clock: Clock;
  readonly timers: Timers;
}

interface Lookup {
  readonly number: number;
  readonly awaited: Set<Outlet>;
  readonly reports: { readonly bytes: Uint8Array; readonly receivedMs: number }[];
  readonly reply: QueryReply;
  readonly deadline: Timer;
}

/** A new leader may lack routes for this long, because gateways wait up to two seconds before they redial a store. */
export const ROUTES_SETTLE_MS = 2500;
/** Includes the deferral of the query and of the report. */
export const REPORT_MS_MAX = 750;

export class UserRelay {
  readonly #options: UserRelayOptions;
  /** Indexed by shard. */
  readonly #leaderSinceMs: number[] = [];
  /** Each lookup is an open query, so the query limit of the Links bounds this map. */
  readonly #lookups = new Map<number, Lookup>();
  /** A gateway with an overdue report is skipped until that report arrives, so that it delays only one round. */
  readonly #overdue = new WeakSet<Outlet>();
  #lastLookup = 0;

  constructor(options: UserRelayOptions) {
    this.#options = options;
  }

  onLeadershipChange(shard: number): void {
    this.#leaderSinceMs[shard] = this.#options.clock.monotonicMs();
  }

  sendHint(user: Uint8Array, hint: Uint8Array, reply: QueryReply): void {
    const gateways = this.#groupByGateway(user, [user], reply);
    if (gateways === undefined) return;
    for (const { out } of gateways.keys()) out.write({ kind: RECORD.hint }, hint);
    reply.result(EMPTY, 0);
  }

  /** `key` selects a shard whose leader holds the routes of all the users. */
  findDevices(key: Uint8Array, users: Uint8Array, reply: QueryReply): void {
    const gateways = this.#groupByGateway(key, splitRawIds(users), reply);
    if (gateways === undefined) return;
    const number = (this.#lastLookup = (this.#lastLookup % 0xffffffff) + 1);
    const awaited = new Set<Outlet>();
    for (const [gateway, served] of gateways) {
      if (this.#overdue.has(gateway)) continue;
      awaited.add(gateway);
      const { out } = gateway;
      const at = out.begin({ kind: RECORD.deviceQuery, request: number }, served.length * ID_BYTES);
      for (const [i, user] of served.entries()) out.slab.bytes.set(user, at + i * ID_BYTES);
    }
    if (awaited.size === 0) return reply.result(EMPTY, 0);
    const deadline = this.#options.timers.after(REPORT_MS_MAX, () => this.#finish(lookup));
    const lookup: Lookup = { number, awaited, reports: [], reply, deadline };
    this.#lookups.set(number, lookup);
  }

  onReport(gateway: Outlet, number: number, report: Uint8Array): void {
    this.#overdue.delete(gateway);
    const lookup = this.#lookups.get(number);
    if (lookup?.awaited.delete(gateway) !== true) return;
    lookup.reports.push({ bytes: report.slice(), receivedMs: this.#options.clock.monotonicMs() });
    if (lookup.awaited.size === 0) this.#finish(lookup);
  }

  onGatewayClose(gateway: Outlet): void {
    for (const number of this.#lookups.keys()) this.onReport(gateway, number, EMPTY);
  }

  /** Omits gateways whose Link is full. Returns undefined after it has rejected the request. */
  #groupByGateway(
    key: Uint8Array,
    users: readonly Uint8Array[],
    reply: QueryReply,
  ): Map<Outlet, Uint8Array[]> | undefined {
    const { routes, getShard, isLeading, clock } = this.#options;
    const shard = getShard(key);
    const ledMs = clock.monotonicMs() - (this.#leaderSinceMs[shard] ?? -Infinity);
    if (!isLeading(shard) || ledMs < ROUTES_SETTLE_MS) {
      reply.error(REJECTIONS.notLeader);
      return undefined;
    }
    const gateways = new Map<Outlet, Uint8Array[]>();
    for (const user of users)
      for (const { outlet } of routes.get(user) ?? []) {
        if (outlet.hasQueueRoom === false) continue;
        const served = gateways.get(outlet) ?? [];
        served.push(user);
        gateways.set(outlet, served);
      }
    return gateways;
  }

  #finish({ number, awaited, reports, reply, deadline }: Lookup): void {
    deadline.cancel();
    this.#lookups.delete(number);
    for (const gateway of awaited) this.#overdue.add(gateway);
    const nowMs = this.#options.clock.monotonicMs();
    const found = reports.flatMap((one) => decodeConnections(one.bytes, nowMs - one.receivedMs));
    reply.result(encodeConnections(found), 0);
  }
}
