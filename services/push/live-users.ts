/**
 * Finds the recipients' connected devices. The users of a gateway that does not respond in time count as offline, because
 * an extra notification is better than a missed one.
 */
import type { Clock } from '../../core/clock.ts';
import { decodeUuid, encodeUuid } from '../../core/ids.ts';
import type { LiveConnection } from '../../core/wire/live-connection.ts';
import type { LiveDevice, LiveUsers } from './contract.ts';

export type { LiveConnection };

interface DeviceFinder {
  /** Looks up each user at the leader of the shard that `key` belongs to. */
  findDevices(
    users: readonly { readonly user: Uint8Array; readonly key: Uint8Array }[],
    onFound: (connections: readonly LiveConnection[]) => void,
  ): Promise<void>;
}

/** A conversation's first rows can precede its members' routes at the leader, so their lookups use the home shards. */
const FIRST_ROWS = 3;

export class GatewayLiveUsers implements LiveUsers {
  readonly #gateways: DeviceFinder;
  readonly #clock: Clock;

  constructor(gateways: DeviceFinder, clock: Clock) {
    this.#gateways = gateways;
    this.#clock = clock;
  }

  readonly getDevices: LiveUsers['getDevices'] = async (recipients) => {
    const keys = new Map<string, string>();
    for (const { user, conversation = user, sequence = Infinity } of recipients)
      if (sequence <= FIRST_ROWS) keys.set(user, user);
      else if (!keys.has(user)) keys.set(user, conversation);
    const users = [...keys].flatMap((pair) => {
      const [user, key] = pair.map((uuid) => decodeUuid(uuid));
      return user === undefined ? [] : [{ user, key: key ?? user }];
    });
    const found = new Map<string, LiveDevice[]>();
    await this.#gateways.findDevices(users, (connections) => {
      const nowMs = this.#clock.nowMs();
      for (const { user, device, heardMs, usedMs } of connections) {
        const key = encodeUuid(user);
        const live = found.get(key) ?? [];
        live.push({ device: encodeUuid(device), heardMs: nowMs - heardMs, usedMs: nowMs - usedMs });
        found.set(key, live);
      }
    });
    return found;
  };
}
