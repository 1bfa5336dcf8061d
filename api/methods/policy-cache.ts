/** A gateway's hints for policy checks. A stale entry never grants access, because the store still decides. */
import { BoundedMap } from '../../core/collections/bounded-map.ts';

const ENTRIES_MAX = 50_000;

export class PolicyCache {
  /** The time at which each DM was last known to exist. */
  readonly directs: Map<string, number> = new BoundedMap(ENTRIES_MAX);
  /** The cached lookups of spam protection: existing DMs, pairs of users who are in contact, and established users. */
  readonly counted: Map<string, true> = new BoundedMap(4 * ENTRIES_MAX);
  /** The ID of a conversation that a viewer last shared with a user. */
  readonly shared: Map<string, string> = new BoundedMap(ENTRIES_MAX);
}
