/**
 * Limits the lookups of names that users choose. A lookup cannot be canceled, and libuv runs at most 8 at a time on its
 * 16 threads, so a silent name server could otherwise delay new connections to the database and to other nodes.
 */
import type { Timers } from '../../core/clock.ts';
import { FairPool } from '../../core/concurrency/fair-pool.ts';

type Lookup = (host: string) => Promise<readonly string[]>;

const RUNNING_MAX = 6;
const DOMAIN_RUNNING_MAX = 3;
const WAITING_MAX = 1_000;
const WAIT_MS = 10_000;

export function createBoundedLookup(lookUp: Lookup, timers: Timers): Lookup {
  const pending = new Map<string, ReturnType<Lookup>>();
  const pool = new FairPool({
    slots: RUNNING_MAX,
    slotsPerOwner: DOMAIN_RUNNING_MAX,
    waitingMax: WAITING_MAX,
    timeout: { ms: WAIT_MS, timers },
    createFullError: () =>
      Object.assign(new Error('too many pending name lookups'), { code: 'EAI_AGAIN' }),
  });
  return (host) => {
    const domain = host.split('.').slice(-2).join('.');
    const result =
      pending.get(host) ?? pool.run(domain, () => lookUp(host)).finally(() => pending.delete(host));
    pending.set(host, result);
    return result;
  };
}
