/**
 * A shard's quarantined conversations and accounts, with the commands that were kept instead of applied. The table is
 * replicated state: it changes only when entries are applied, and it is flushed with the expiry index.
 */
import { ByteReader, ByteWriter, sameBytes } from '../../../core/bytes.ts';
import {
  commandKey,
  QUARANTINE_ACTION,
  type QuarantineCommand,
} from '../../../core/commands/command.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import { invariant } from '../../../core/invariant.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { keyAfter, readDueKey } from '../../../storage-engine/keys.ts';
import { getQuarantineRange, toQuarantineEntry, type ExpiryIndex } from '../trims/expiry-index.ts';
import { getFingerprint, isRepeatedAutomatically } from './command-traits.ts';
import type { Decision } from './decisions.ts';

export interface KeptCommand {
  readonly index: number;
  readonly payload: Uint8Array;
}

export interface Quarantine {
  readonly key: Uint8Array;
  readonly failedIndex: number;
  readonly decisionIndex: number;
  readonly mayBeAcknowledged: boolean;
  /** In log order. Never empty. */
  readonly commands: KeptCommand[];
}

interface DiscardedCommand {
  readonly key: Uint8Array;
  readonly index: number;
  readonly untilMs: number;
  readonly fingerprint: Uint8Array;
}

/** The first byte of a stored value. */
const TAG = { quarantine: 1, command: 2, discarded: 3 } as const;
const QUARANTINES_MAX = 256;
const KEPT_BYTES_MAX = 64 * 1024 * 1024;
/** Part of the replicated state, so a change needs a new feature level. */
const DISCARDED_MS = 24 * 60 * 60 * 1000;
const LOAD_BATCH = 64;

export async function readStoredQuarantines(
  state: StateStore,
  shard: number,
): Promise<StateEntry[]> {
  const range = getQuarantineRange(shard);
  const all: StateEntry[] = [];
  for (let { gte } = range; ;) {
    const entries = await state.range({ gte, lt: range.lt, limit: LOAD_BATCH });
    all.push(...entries);
    const last = entries[LOAD_BATCH - 1];
    if (last === undefined) return all;
    gte = keyAfter(last.key);
  }
}

/** Whether any kept command contains the raw ID. */
export function involves({ commands }: Quarantine, id: Uint8Array): boolean {
  const wanted = Buffer.from(id);
  return commands.some(({ payload }) =>
    Buffer.from(payload.buffer, payload.byteOffset, payload.length).includes(wanted),
  );
}

export class QuarantineTable {
  readonly #stored: Pick<ExpiryIndex, 'set'>;
  readonly #quarantines = new IdMap<Quarantine>();
  #discarded: DiscardedCommand[] = [];

  constructor(stored: Pick<ExpiryIndex, 'set'>, entries: readonly StateEntry[] = []) {
    this.#stored = stored;
    for (const entry of entries) this.#load(entry);
  }

  get size(): number {
    return this.#quarantines.size;
  }
  get isEmpty(): boolean {
    return this.#quarantines.size === 0 && this.#discarded.length === 0;
  }
  get isFull(): boolean {
    const kept = this.list().flatMap(({ commands }) => commands);
    const bytes = kept.reduce((sum, { payload }) => sum + payload.length, 0);
    return this.size >= QUARANTINES_MAX || bytes >= KEPT_BYTES_MAX;
  }
  get lastDecisionIndex(): number {
    return Math.max(0, ...this.list().map(({ decisionIndex }) => decisionIndex));
  }

  list(): Quarantine[] {
    return [...this.#quarantines.values()];
  }

  get(key: Uint8Array): Quarantine | undefined {
    return this.size === 0 ? undefined : this.#quarantines.get(key);
  }

  isKept({ key, commandIndex }: Pick<QuarantineCommand, 'key' | 'commandIndex'>): boolean {
    return this.get(key)?.commands.some(({ index }) => index === commandIndex) === true;
  }

  /** Returns the command that a retry or discard names, or undefined if the request is outdated. */
  findTarget({
    key,
    action,
    failedIndex,
    commandIndex,
  }: QuarantineCommand): KeptCommand | undefined {
    const quarantine = this.get(key);
    // If a replay has quarantined an even earlier entry, the discard must still count, or later rows would be renumbered.
    if (action === QUARANTINE_ACTION.discard && failedIndex > (quarantine?.failedIndex ?? Infinity))
      return quarantine?.commands.find(({ index }) => index === commandIndex);
    const first = quarantine?.commands[0];
    return quarantine?.failedIndex === failedIndex && first?.index === commandIndex
      ? first
      : undefined;
  }

  isDiscarded(command: Uint8Array, nowMs: number): boolean {
    return this.#discarded.some(
      ({ key, untilMs, fingerprint }) =>
        nowMs < untilMs &&
        sameBytes(key, commandKey(command)) &&
        sameBytes(fingerprint, getFingerprint(command)),
    );
  }

  /** Begins a quarantine, or renews it after a failed retry. */
  begin(decision: Decision): void {
    const { failedIndex, decisionIndex } = decision;
    const key = Uint8Array.from(decision.key);
    const earlier = this.get(key);
    const mayBeAcknowledged = decision.mayBeAcknowledged || earlier?.mayBeAcknowledged === true;
    const commands = earlier?.commands ?? [];
    this.#quarantines.set(key, { key, failedIndex, decisionIndex, mayBeAcknowledged, commands });
    const out = new ByteWriter(18).u8(TAG.quarantine).u53(failedIndex).u53(decisionIndex);
    this.#write(key, 0, out.u8(Number(mayBeAcknowledged)).finish());
  }

  keep({ index, payload }: KeptCommand): void {
    const { key, commands } = this.#require(commandKey(payload));
    const value = new ByteWriter(payload.length + 1).u8(TAG.command).raw(payload).finish();
    commands.push({ index, payload: value.subarray(1) });
    this.#write(key, index, value);
  }

  /** Removes a kept command. The quarantine ends with its last command. */
  remove(command: KeptCommand): void {
    const { key, commands } = this.#require(commandKey(command.payload));
    commands.splice(commands.indexOf(command), 1);
    this.#write(key, command.index, undefined);
    if (commands.length > 0) return;
    this.#quarantines.delete(key);
    this.#write(key, 0, undefined);
  }

  /** Removes a kept command and its duplicates. */
  discard({ index, payload }: KeptCommand, nowMs: number): void {
    const { key, commands } = this.#require(commandKey(payload));
    const fingerprint = getFingerprint(payload);
    const copies = commands.filter((kept) => sameBytes(getFingerprint(kept.payload), fingerprint));
    for (const copy of copies) this.remove(copy);
    for (const old of this.#discarded)
      if (old.untilMs <= nowMs) this.#write(old.key, old.index, undefined);
    this.#discarded = this.#discarded.filter((old) => old.untilMs > nowMs);
    if (!isRepeatedAutomatically(payload)) return;
    const untilMs = nowMs + DISCARDED_MS;
    this.#discarded.push({ key, index, untilMs, fingerprint });
    this.#write(
      key,
      index,
      new ByteWriter(25).u8(TAG.discarded).u53(untilMs).raw(fingerprint).finish(),
    );
  }

  /** Frees the entries whose stored values a split has moved to another shard. */
  evict(hasMoved: (key: Uint8Array) => boolean): void {
    for (const { key } of this.list()) if (hasMoved(key)) this.#quarantines.delete(key);
    this.#discarded = this.#discarded.filter(({ key }) => !hasMoved(key));
  }

  #require(key: Uint8Array): Quarantine {
    const quarantine = this.get(key);
    invariant(quarantine !== undefined, 'quarantine.exists');
    return quarantine;
  }

  #write(key: Uint8Array, index: number, value: Uint8Array | undefined): void {
    this.#stored.set(toQuarantineEntry(key, index), value !== undefined, value);
  }

  #load(entry: StateEntry): void {
    const { conversation, sequence: index } = readDueKey(entry.key);
    const key = Uint8Array.from(conversation);
    const input = new ByteReader(new Uint8Array(entry.value));
    const tag = input.u8();
    if (tag === TAG.command) this.#require(key).commands.push({ index, payload: input.rest() });
    else if (tag === TAG.discarded)
      this.#discarded.push({ key, index, untilMs: input.u53(), fingerprint: input.rest() });
    else {
      invariant(tag === TAG.quarantine, 'quarantine.tag-known', { tag });
      this.#quarantines.set(key, {
        key,
        failedIndex: input.u53(),
        decisionIndex: input.u53(),
        mayBeAcknowledged: input.u8() === 1,
        commands: [],
      });
    }
  }
}
