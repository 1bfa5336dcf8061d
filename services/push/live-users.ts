/** Queries all gateways to find which of the users' devices are currently connected. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../core/clock.ts';
import { decodeUuid, encodeUuid } from '../../core/ids.ts';
import type { LiveDevice, LiveUsers } from './contract.ts';

/** Times are relative, and give how long ago the event happened. */
export interface LiveConnection {
  readonly user: Uint8Array;
  readonly device: Uint8Array;
  readonly heardMs: number;
  readonly usedMs: number;
}

interface GatewayLiveUsersOptions {
  /** All nodes, including this one. */
  readonly nodes: readonly number[];
  readonly query: (
    node: number,
    users: readonly Uint8Array[],
  ) => Promise<readonly LiveConnection[]>;
  readonly clock: Clock;
}

/**
 * If a node does not respond in time, its users are treated as offline, because an extra notification is better than a
 * missed one.
 */
const ANSWER_MS_MAX = 250;
/** How long to stop waiting for a node's responses after it has failed to respond once. */
const SILENT_MS = 5_000;
const USERS_AT_ONCE = 5_000;

export class GatewayLiveUsers implements LiveUsers {
  readonly #options: GatewayLiveUsersOptions;
  readonly #skipUntilMs = new Map<number, number>();

  constructor(options: GatewayLiveUsersOptions) {
    this.#options = options;
  }

  async getDevices(users: readonly string[]): Promise<ReadonlyMap<string, readonly LiveDevice[]>> {
    const found = new Map<string, LiveDevice[]>();
    const raw = users.flatMap((user) => decodeUuid(user) ?? []);
    for (let at = 0; at < raw.length; at += USERS_AT_ONCE) {
      const some = raw.slice(at, at + USERS_AT_ONCE);
      const answers = await Promise.all(
        this.#options.nodes.map((node) => this.#queryNode(node, some)),
      );
      const nowMs = this.#options.clock.nowMs();
      for (const { user, device, heardMs: lastSeenMs, usedMs } of answers.flat()) {
        const key = encodeUuid(user);
        const live = found.get(key) ?? [];
        live.push({
          device: encodeUuid(device),
          heardMs: nowMs - lastSeenMs,
          usedMs: nowMs - usedMs,
        });
        found.set(key, live);
      }
    }
    return found;
  }

  async #queryNode(node: number, users: readonly Uint8Array[]): Promise<readonly LiveConnection[]> {
    const { clock, query } = this.#options;
    if ((this.#skipUntilMs.get(node) ?? 0) > clock.monotonicMs()) return [];
    const late = sleep(ANSWER_MS_MAX, undefined, { ref: false });
    const answer = await Promise.race([query(node, users).catch(() => undefined), late]);
    if (answer !== undefined) return answer;
    this.#skipUntilMs.set(node, clock.monotonicMs() + SILENT_MS);
    return [];
  }
}
