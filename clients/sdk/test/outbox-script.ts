import type { WireError } from '../src/protocol/contract.ts';
import { toBody, type OutboxEntry } from '../src/outbox/outbox-entry.ts';
import type { OutboxEffect, OutboxEvent } from '../src/outbox/outbox-events.ts';
import { OutboxMachine } from '../src/outbox/outbox-machine.ts';

/** Drives an outbox state machine manually. Its writes become durable only when the script requests it. */
export class OutboxScript {
  readonly machine: OutboxMachine = new OutboxMachine();
  nowMs: number = 1_000_000_000;
  monotonicMs: number = 0;
  readonly transmitted: OutboxEntry[] = [];
  readonly comparisons: string[] = [];
  readonly settled: string[] = [];
  #toNumber: string[] = [];
  readonly #compared = new Map<string, readonly string[]>();
  #ordinal = 0;

  constructor(outboxId = 'box-1') {
    this.step({ is: 'loaded', outboxId, isNew: true, entries: [], lanes: [] });
  }

  step(event: OutboxEvent): readonly OutboxEffect[] {
    const effects = this.machine.step(event, {
      nowMs: this.nowMs,
      monotonicMs: this.monotonicMs,
      chance: 0.5,
    });
    const further: OutboxEffect[] = [];
    for (const effect of effects) {
      if (effect.is === 'seal') further.push(...this.#sealed(effect.entries));
      if (effect.is === 'store') this.#toNumber.push(...effect.numbered);
      if (effect.is === 'transmit') this.transmitted.push(...effect.entries);
      if (effect.is === 'compare') {
        this.comparisons.push(effect.conversationId);
        this.#compared.set(effect.conversationId, effect.keys);
      }
      if (effect.is === 'settled') this.settled.push(effect.settled.entry.key);
    }
    return [...effects, ...further];
  }

  #sealed(entries: readonly OutboxEntry[]): readonly OutboxEffect[] {
    const results = entries.map((entry) => ({ entry, sealed: toBody(entry.action) }));
    return this.step({ is: 'sealed', results });
  }

  write(key: string, more: Partial<OutboxEntry> = {}): void {
    this.step({
      is: 'added',
      entry: {
        ordinal: ++this.#ordinal,
        key,
        conversationId: 'cnv',
        to: 'cnv',
        action: { is: 'message', content: { text: { body: key } } },
        queuedTimeMs: this.nowMs,
        ...more,
      },
    });
  }

  send(key: string, more: Partial<OutboxEntry> = {}): void {
    this.write(key, more);
    this.step({ is: 'saved', key });
    this.store();
  }

  /** Makes all pending writes durable. */
  store(): void {
    while (this.#toNumber.length > 0) {
      const keys = this.#toNumber;
      this.#toNumber = [];
      this.step({ is: 'numbered', keys });
    }
  }

  connect(): void {
    this.step({ is: 'connected', serverMs: this.nowMs });
    this.store();
  }

  disconnect(): void {
    this.step({ is: 'disconnected' });
  }

  commit(key: string, sequence: number): void {
    this.step({ is: 'committed', key, commit: { conversationId: 'cnv', sequence } });
    this.store();
  }

  reject(key: string, error: WireError): void {
    this.step({ is: 'refused', key, error });
    this.store();
  }

  /** Returns the keys that the state machine most recently asked to compare in this conversation. */
  getCompared(conversationId: string): readonly string[] {
    return this.#compared.get(conversationId) ?? [];
  }

  /** Completes the requested comparison. The test must first report any matches with `appeared`. */
  compared(conversationId: string, freshOutboxId: string): void {
    const keys = this.getCompared(conversationId);
    this.step({ is: 'compared', conversationId, keys, freshOutboxId });
    this.store();
  }

  unreadable(conversationId: string, reason: 'NOT_A_MEMBER' | 'COMMIT_UNKNOWN'): void {
    const keys = this.getCompared(conversationId);
    this.step({ is: 'unreadable', conversationId, keys, reason, freshOutboxId: 'box-unreadable' });
    this.store();
  }

  advance(ms: number): void {
    this.nowMs += ms;
    this.monotonicMs += ms;
    this.step({ is: 'tick' });
    this.store();
  }

  /** Returns the sends transmitted since the last call, formatted as key:number<after. */
  takeSent(): string[] {
    return this.transmitted
      .splice(0)
      .map((entry) => `${entry.key}:${entry.number?.clientSeq}<${entry.number?.after}`);
  }
}
