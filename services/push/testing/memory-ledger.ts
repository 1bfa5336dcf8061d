/** An in-memory ledger for tests that use their own clock. */
import { DEFAULT_SETTINGS } from '../account-settings.ts';
import type { Clock } from '../../../core/clock.ts';
import type { PushTarget } from '../contract.ts';
import { getSlot } from '../../../core/ids.ts';
import { toRawId } from '../candidates.ts';
import {
  getDeliveryKey,
  type ClaimedDelivery,
  type Delivery,
  type Ledger,
  type Recipient,
  type Settlement,
} from '../push-tables.ts';

type LedgerRow = Omit<Settlement, 'tried'> & { readonly tries: number };

export class MemoryLedger implements Ledger {
  readonly lines: Map<string, LedgerRow> = new Map();
  readonly traced: Settlement[] = [];
  readonly #users = new Map<string, Recipient>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  register(user: string, ...targets: PushTarget[]): void {
    this.#users.set(user, {
      user,
      targets,
      quietHours: undefined,
      settings: DEFAULT_SETTINGS,
    });
  }

  hasTargets(): Promise<boolean> {
    return Promise.resolve(this.#users.size > 0);
  }

  people(users: readonly string[]): Promise<ReadonlyMap<string, Recipient>> {
    const found = users.flatMap((user) => this.#users.get(user) ?? []);
    return Promise.resolve(new Map(found.map((user) => [user.user, user])));
  }

  add(writes: readonly Settlement[]): Promise<ReadonlySet<string>> {
    const fresh = writes.filter((one) => !this.lines.has(getDeliveryKey(one)));
    for (const one of fresh)
      this.lines.set(getDeliveryKey(one), { ...one, tries: Number(one.tried) });
    return Promise.resolve(new Set(fresh.map(getDeliveryKey)));
  }

  settle(writes: readonly Settlement[]): Promise<void> {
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

  claim(
    limit: number,
    claimMs: number,
    slots: readonly number[],
  ): Promise<readonly ClaimedDelivery[]> {
    const nowMs = this.#clock.nowMs();
    const due = [...this.lines.values()]
      .filter(({ dueMs = Infinity }) => dueMs <= nowMs)
      .filter(
        ({ kind, conversation }) =>
          kind === 'test' || slots.includes(getSlot(toRawId(conversation))),
      )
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
    const write = {
      ...test,
      timeMs,
      state: 'waiting',
      dueMs: timeMs,
      said: outcome,
      tried: false,
    } as const;
    return this.add([write]).then((own) => (own.size === 0 ? undefined : write));
  }

  async addTrace(_id: string, outcomes: readonly Settlement[]): Promise<void> {
    for (const outcome of outcomes) this.traced.push(outcome);
  }

  async clearMessages(): Promise<void> {
    for (const [key, { kind }] of this.lines)
      if (kind === 'message' || kind === 'read') this.lines.delete(key);
  }

  readonly forget = (): Promise<void> => Promise.resolve();
  readonly prune = (): Promise<void> => Promise.resolve();

  /** Returns the other entries for the same device and conversation. */
  #besides({ device, conversation }: Delivery): readonly (readonly [string, LedgerRow])[] {
    return [...this.lines].filter(
      ([, line]) => line.device === device && line.conversation === conversation,
    );
  }
}
