/**
 * Keeps pruning from overlapping with a backup from another node. Each node writes its own lease file and then reads
 * the others, so at least one of two nodes sees the other. Backups may overlap with each other.
 * No node compares a lease's time with its own clock: a lease expires when the reader has seen it unchanged for long enough.
 */
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { MINUTE } from '../../../../core/units.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import type { Backup, BackupStorage } from '../contract.ts';

type Purpose = 'backup' | 'prune';

/** A lease's text, and when this node first read that text. */
type Sighting = Readonly<{ text: string; sinceMs: number }>;

const FOLDER = 'leases';
/** Other nodes ignore a lease after this time. Its holder stops after half of it. */
const EXPIRY_MS: Readonly<Record<Purpose, number>> = { backup: 60 * MINUTE, prune: 4 * MINUTE };
const RENEW_MS = 15_000;
const POLL_MS = 1000;

/** The caller holds its node's backup lock, so an existing lease of this node belongs to a process that has ended. */
export class DestinationLease {
  readonly #storage: BackupStorage;
  readonly #name: string;
  readonly #clock: Clock;
  /** By lease name, in monotonic time. */
  readonly #sightings = new Map<string, Sighting>();
  /** The wall clock can be set back, and the monotonic clock stops while the machine is suspended. */
  #validUntil: Readonly<{ wallMs: number; monotonicMs: number }> | undefined;

  /** A restored copy of the installation has the same node IDs, but another epoch. */
  constructor(
    storage: BackupStorage,
    { nodeId, epoch }: Pick<Backup, 'nodeId' | 'epoch'>,
    clock: Clock = REAL_CLOCK,
  ) {
    this.#storage = storage;
    this.#name = `${FOLDER}/${nodeId}-${epoch}`;
    this.#clock = clock;
  }

  /** Check this right before removing a file. */
  get isValid(): boolean {
    const { wallMs = 0, monotonicMs = 0 } = this.#validUntil ?? {};
    return this.#clock.nowMs() < wallMs && this.#clock.monotonicMs() < monotonicMs;
  }

  /** Call this right before writing a manifest. */
  assertValid(): void {
    if (this.isValid) return;
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `the backup could not renew its lease in ${this.#storage.label}, so its parts may have been pruned: create the backup again`,
    );
  }

  /** Waits until no other node prunes. */
  backUp<T>(work: () => Promise<T>): Promise<T> {
    return this.#hold('backup', async () => {
      while ((await this.#listOthers()).includes('prune')) await sleep(POLL_MS);
      return work();
    });
  }

  /** Skips the work if another node uses the destination. */
  async prune(work: () => Promise<unknown>): Promise<void> {
    await this.#hold('prune', async () => (await this.#listOthers()).length === 0 && work());
  }

  async #hold<T>(purpose: Purpose, work: () => Promise<T>): Promise<T> {
    this.#validUntil = this.#getDeadline(purpose);
    await this.#renew(purpose);
    let renewal: Promise<unknown> | undefined;
    const timer = setInterval(() => {
      // If renewals keep failing, the lease becomes invalid.
      renewal ??= this.#renew(purpose)
        .catch(() => undefined)
        .finally(() => (renewal = undefined));
    }, RENEW_MS);
    try {
      return await work();
    } finally {
      clearInterval(timer);
      await renewal;
      this.#validUntil = undefined;
      // A lease that cannot be removed expires.
      await this.#storage.remove(this.#name).catch(() => undefined);
    }
  }

  #getDeadline(purpose: Purpose): { wallMs: number; monotonicMs: number } {
    const validMs = EXPIRY_MS[purpose] / 2;
    return {
      wallMs: this.#clock.nowMs() + validMs,
      monotonicMs: this.#clock.monotonicMs() + validMs,
    };
  }

  async #renew(purpose: Purpose): Promise<void> {
    const deadline = this.#getDeadline(purpose);
    await this.#storage.write(this.#name, Buffer.from(`${purpose} ${this.#clock.nowMs()}\n`));
    if (this.isValid) this.#validUntil = deadline;
  }

  async #listOthers(): Promise<readonly Purpose[]> {
    const found: Purpose[] = [];
    for await (const { name } of this.#storage.list(FOLDER)) {
      if (name === this.#name || !/\/\d+-\d+$/.test(name)) continue;
      const text = await this.#readLine(name);
      const [purpose] = text.split(' ');
      if (purpose !== 'backup' && purpose !== 'prune') continue;
      let sighting = this.#sightings.get(name);
      if (sighting?.text !== text) sighting = await this.#recordSighting(name, text);
      this.#sightings.set(name, sighting);
      if (this.#clock.monotonicMs() - sighting.sinceMs < EXPIRY_MS[purpose]) found.push(purpose);
    }
    return found;
  }

  /** Each backup is a new process, so the first sighting is stored next to the lease, by this node's wall clock. */
  async #recordSighting(name: string, text: string): Promise<Sighting> {
    const note = `${name}.seen-by-${basename(this.#name)}`;
    const [seenText, seenMs] = (await this.#readLine(note)).split(' at ');
    const nowMs = this.#clock.nowMs();
    const isKnown = seenText === text && nowMs >= Number(seenMs);
    if (!isKnown) await this.#storage.write(note, Buffer.from(`${text} at ${nowMs}\n`));
    return { text, sinceMs: this.#clock.monotonicMs() - (isKnown ? nowMs - Number(seenMs) : 0) };
  }

  async #readLine(name: string): Promise<string> {
    return new TextDecoder().decode(await this.#storage.read(name)).trim();
  }
}
