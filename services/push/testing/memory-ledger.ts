/** An in-memory ledger for tests that use their own clock. It keeps a row for every delivery. */
import { DEFAULT_SETTINGS } from '../account-settings.ts';
import type { Clock } from '../../../core/clock.ts';
import type { PushTarget } from '../contract.ts';
import type { Ledger } from '../push-ledger.ts';
import {
  getDeliveryKey,
  type ClaimedDelivery,
  type Delivery,
  type DeliveryWrite,
  type Recipient,
  type ReadDelivery,
} from '../push-tables.ts';

type LedgerRow = Omit<DeliveryWrite, 'state'> & {
  readonly state: DeliveryWrite['state'] | 'read';
  readonly tries: number;
};

export class MemoryLedger implements Ledger {
  readonly lines: Map<string, LedgerRow> = new Map();
  readonly #users = new Map<string, Recipient>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  register(user: string, target: PushTarget): void {
    this.#users.set(user, {
      user,
      targets: [target],
      quietHours: undefined,
      settings: DEFAULT_SETTINGS,
      isCounted: true,
    });
  }

  hasTargets(): Promise<boolean> {
    return Promise.resolve(this.#users.size > 0);
  }

  people(users: readonly string[]): Promise<ReadonlyMap<string, Recipient>> {
    const found = users.flatMap((user) => this.#users.get(user) ?? []);
    return Promise.resolve(new Map(found.map((user) => [user.user, user])));
  }

  add(writes: readonly DeliveryWrite[]): Promise<ReadonlySet<string>> {
    const fresh = writes.filter((one) => !this.lines.has(getDeliveryKey(one)));
    for (const one of fresh) this.lines.set(getDeliveryKey(one), { ...one, tries: 0 });
    return Promise.resolve(new Set(fresh.map(getDeliveryKey)));
  }

  settle(writes: readonly (DeliveryWrite & { readonly tried: boolean })[]): Promise<void> {
    for (const { tried, ...one } of writes) {
      if (one.state === 'taken' && one.kind === 'message')
        for (const [key, line] of this.#besides(one))
          if (line.state === 'waiting' && line.sequence < one.sequence)
            this.lines.set(key, { ...line, state: 'joined', dueMs: undefined });
      const { tries = 0 } = this.lines.get(getDeliveryKey(one)) ?? {};
      this.lines.set(getDeliveryKey(one), { ...one, tries: tries + (tried ? 1 : 0) });
    }
    return Promise.resolve();
  }

  claim(limit: number, claimMs: number): Promise<readonly ClaimedDelivery[]> {
    const nowMs = this.#clock.nowMs();
    const due = [...this.lines.values()]
      .filter(({ dueMs = Infinity }) => dueMs <= nowMs)
      .toSorted((a, b) => (a.dueMs ?? 0) - (b.dueMs ?? 0))
      .slice(0, limit);
    const claimed = new Map<string, LedgerRow>(due.map((line) => [getDeliveryKey(line), line]));
    for (const one of due)
      for (const [key, line] of this.#besides(one))
        if (line.state === 'waiting') claimed.set(key, line);
    for (const [key, line] of claimed)
      this.lines.set(key, { ...line, state: 'sending', dueMs: nowMs + claimMs });
    return Promise.resolve([...claimed.values()].map((line) => ({ ...line, sealed: undefined })));
  }

  addTest(device: string, number: number): Promise<Delivery | undefined> {
    const person = [...this.#users.values()].find(({ targets }) => targets[0]?.device === device);
    if (person === undefined) return Promise.resolve(undefined);
    const timeMs = this.#clock.nowMs();
    const { user } = person;
    const test = { device, conversation: device, sequence: number, kind: 'test', user } as const;
    const outcome = { atMs: timeMs, what: '' };
    const write = { ...test, timeMs, state: 'waiting', dueMs: timeMs, said: outcome } as const;
    return this.add([write]).then((own) => (own.size === 0 ? undefined : write));
  }

  // Limitation: this ledger does not count badges or retract notifications from devices.
  readonly badges = (): Promise<ReadonlyMap<string, number>> => Promise.resolve(new Map());
  readonly findAlreadyRead = (): Promise<readonly ReadDelivery[]> => Promise.resolve([]);
  readonly findNewestShown = (): Promise<readonly never[]> => Promise.resolve([]);
  readonly retractDeleted = (): Promise<readonly Delivery[]> => Promise.resolve([]);
  readonly flush = (): Promise<void> => Promise.resolve();
  readonly storeCounts = (): Promise<void> => Promise.resolve();
  readonly counted = (): Promise<void> => Promise.resolve();
  readonly uncount = (): Promise<void> => Promise.resolve();
  readonly left = (): Promise<void> => Promise.resolve();
  readonly forget = (): Promise<void> => Promise.resolve();
  readonly clearMessages = (): Promise<void> => Promise.resolve();
  readonly prune = (): Promise<void> => Promise.resolve();

  /** Returns the other entries for the same device and conversation. */
  #besides({ device, conversation }: Delivery): readonly (readonly [string, LedgerRow])[] {
    return [...this.lines].filter(
      ([, line]) => line.device === device && line.conversation === conversation,
    );
  }
}
