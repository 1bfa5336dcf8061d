/** Runs in the leader, and picks the tab that performs a side effect. See `electTab`. */
import type { HostPort } from '../host.ts';

/** How long an election waits for the tabs that have not bid, which may be closed or frozen. */
const BID_MS_MAX = 1_000;
const REMEMBERED_MAX = 1_000;

interface Election {
  readonly winner: Promise<string>;
  bid(tab: string, priority: number): void;
  end(): void;
}

export class Elections {
  readonly #host: HostPort;
  /** The tabs whose bids an election waits for. A tab that misses an election is removed until it is added again. */
  readonly voters: Set<string> = new Set();
  readonly #elections = new Map<string, Election>();

  constructor(host: HostPort) {
    this.#host = host;
  }

  async bid(key: string, tab: string, priority: number): Promise<boolean> {
    this.voters.add(tab);
    const election = this.#elections.get(key) ?? this.#begin();
    this.#elections.set(key, election);
    const [oldest = ''] = this.#elections.keys();
    if (this.#elections.size > REMEMBERED_MAX) this.#elections.delete(oldest);
    election.bid(tab, priority);
    return (await election.winner) === tab;
  }

  stop(): void {
    for (const election of this.#elections.values()) election.end();
  }

  #begin(): Election {
    const missing = new Set(this.voters);
    let best = { tab: '', priority: -Infinity };
    let resolve: (tab: string) => void;
    const winner = new Promise<string>((done) => {
      resolve = done;
    });
    const end = (): void => {
      cancel();
      resolve(best.tab);
    };
    const cancel = this.#host.after(BID_MS_MAX, () => {
      for (const tab of missing) this.voters.delete(tab);
      end();
    });
    const bid = (tab: string, priority: number): void => {
      if (priority > best.priority) best = { tab, priority };
      missing.delete(tab);
      if (missing.size === 0) end();
    };
    return { winner, bid, end };
  }
}
