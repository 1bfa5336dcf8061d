/**
 * The extra components for a run that uses an engine: the engine itself, which exercises every behavior that its
 * contract allows, media storage for the snapshots, faults for both, and an operator who moves the logs to the engine
 * and back.
 */
import type { EngineOptions } from '../../broker/runtime/log/engine-manager.ts';
import type { SnapshotLimits } from '../../broker/runtime/snapshots/contract.ts';
import { CHECKSUM_SEAL, MemorySnapshots } from '../../broker/runtime/testing/memory-snapshots.ts';
import {
  MemoryLogs,
  type MemoryLogEngine,
} from '../../storage-engine/log-engines/memory-log-engine.ts';
import type { SimRandom } from './sim-random.ts';
import type { Scope } from './virtual-time.ts';

export interface EngineSettings {
  /** If false, the logs start on the nodes and may be moved later. */
  readonly beginsOnEngine: boolean;
  readonly snapshots: SnapshotLimits;
  readonly storageMaxMs: number;
}

export const ENGINE_URL = 'memory://logs';

export class VirtualEngine {
  readonly logs: MemoryLogs;
  readonly storage: MemorySnapshots = new MemorySnapshots();
  /** The value of PARLEY_LOG_URL that processes see at startup. */
  setting: string | undefined;
  readonly #settings: EngineSettings;
  readonly #random: SimRandom;
  /** The engine connections opened by each replica's most recent process. */
  readonly #ends = new Map<number, MemoryLogEngine[]>();
  readonly #cutOff = new Set<number>();

  constructor(settings: EngineSettings, scope: Scope, random: SimRandom) {
    this.#settings = settings;
    this.#random = random;
    this.logs = new MemoryLogs({ timers: scope, random: random.fork('logs'), isWeak: true });
    this.setting = settings.beginsOnEngine ? ENGINE_URL : undefined;
  }

  /** Returns the options for one process of a node. */
  buildOptions(replica: number, scope: Scope): EngineOptions {
    const { snapshots, storageMaxMs } = this.#settings;
    const random = this.#random.fork(scope.name);
    for (const end of this.#ends.get(replica) ?? []) void end.close();
    const ends: MemoryLogEngine[] = [];
    this.#ends.set(replica, ends);
    return {
      url: this.setting,
      open: () => {
        const end = this.logs.connect(scope);
        end.isCutOff = this.#cutOff.has(replica);
        ends.push(end);
        return end;
      },
      seal: {
        seal: (_, bytes) => CHECKSUM_SEAL.wrap(bytes),
        open: (_, bytes) => CHECKSUM_SEAL.unwrap(bytes),
      },
      snapshots: this.storage.createOptions(
        snapshots,
        (run) => void scope.after(random.delay(0.1, storageMaxMs), run),
      ),
    };
  }

  /** True while a fault affects the engine or media storage. */
  get isImpaired(): boolean {
    return this.logs.isAway || this.storage.isAway || this.#cutOff.size > 0;
  }

  /** Cuts off or restores this node's access to the engine. */
  setCutOff(replica: number, isCutOff: boolean): void {
    if (isCutOff) this.#cutOff.add(replica);
    else this.#cutOff.delete(replica);
    for (const end of this.#ends.get(replica) ?? []) end.isCutOff = isCutOff;
  }

  /** Clears all faults. The engine still only provides its weak guarantees, because that is its normal behavior. */
  heal(): void {
    this.logs.isAway = false;
    this.storage.isAway = false;
    for (const replica of this.#cutOff) this.setCutOff(replica, false);
  }
}
