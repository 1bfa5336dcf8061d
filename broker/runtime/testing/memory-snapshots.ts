/** In-memory media storage for snapshots in tests and the simulator. */
import { crc32 } from 'node:zlib';
import { ByteWriter, u32At } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import {
  SNAPSHOT_LIMITS,
  type SnapshotFiles,
  type SnapshotLimits,
  type SnapshotOptions,
  type SnapshotCipher,
} from '../snapshots/contract.ts';

type Scheduler = (run: () => void) => void;

/** Detects corruption like the real implementation, but does not use randomness, so a seed always yields the same history. */
export const CHECKSUM_SEAL: SnapshotCipher = {
  wrap: (bytes) => new ByteWriter(4 + bytes.length).u32(crc32(bytes)).raw(bytes).finish(),
  unwrap: (sealed) => {
    if (u32At(sealed, 0) !== crc32(sealed.subarray(4)))
      throw new RangeError('not as it was sealed');
    return sealed.slice(4);
  },
};

/** Snapshot storage that survives node restarts. */
export class MemorySnapshots {
  readonly files: Map<string, Uint8Array> = new Map();
  isAway = false;
  calls = 0;
  /** Files that are written but not yet durable. */
  readonly #unsettled = new Set<string>();

  /** Returns a node's view of the storage. `later` schedules both the execution of each call and its response. */
  createOptions(
    limits: Partial<SnapshotLimits> = {},
    later: Scheduler = queueMicrotask,
  ): SnapshotOptions {
    const call = async <T>(work: () => T): Promise<T> => {
      this.calls++;
      await new Promise<void>((done) => later(done));
      if (this.isAway) throw new ParleyError('BACKEND_UNAVAILABLE', 'media storage is away');
      const result = work();
      await new Promise<void>((done) => later(done));
      return result;
    };
    const names = (): string[] => [...this.files.keys()];
    const own = new Set<string>();
    const files: SnapshotFiles = {
      label: 'memory',
      read: (name) => call(() => this.files.get(name)),
      write: (name, bytes) =>
        call(() => {
          this.files.set(name, bytes);
          this.#unsettled.add(name);
          own.add(name);
        }),
      settle: () =>
        call(() => {
          for (const name of own) this.#unsettled.delete(name);
          own.clear();
        }),
      remove: (name) => call(() => void this.files.delete(name)),
      list: async function* (folder) {
        for (const name of await call(names)) if (name.startsWith(`${folder}/`)) yield { name };
      },
    };
    const ours = { isOwned: () => call(() => true), claimOwnership: () => call(() => undefined) };
    return { ...SNAPSHOT_LIMITS, ...limits, ...ours, files, seal: CHECKSUM_SEAL };
  }

  /** Simulates a power failure in media storage. Files that are not yet durable are lost. */
  crash(): void {
    for (const name of this.#unsettled) this.files.delete(name);
    this.#unsettled.clear();
  }
}
