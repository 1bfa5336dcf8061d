/**
 * Manages the engines that store the logs of a store's shards (usually zero or one). Also moves the logs of the shards
 * that this store leads.
 */
import { hex } from '../../../core/bytes.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type {
  Durability,
  LogEngine,
  RecordCipher,
} from '../../../storage-engine/log-engines/contract.ts';
import type { SnapshotOptions } from '../snapshots/contract.ts';
import type { ChainFault } from './chain-reader.ts';
import { EngineConnection, type EngineCounts } from './engine-connection.ts';
import type { EngineAccess, EngineShardLog } from './engine-shard-log.ts';

export interface EngineOptions {
  /** The URL of the engine that new shards are created on. It also overrides any address recorded in a log. */
  readonly url: string | undefined;
  /**
   * Identifies the cluster that owns the logs when the ID is not enough, because a restored copy has the same ID as its
   * original.
   */
  readonly cluster?: string;
  readonly open: (url: string) => LogEngine | Promise<LogEngine>;
  readonly seal: RecordCipher;
  /** If absent, the engine is never trimmed. */
  readonly snapshots?: SnapshotOptions | undefined;
}

/** The status of the engine that a store uses. */
export interface EngineReport {
  /** Includes the password. */
  readonly url: string;
  readonly durability: Durability | undefined;
  readonly trouble: string | undefined;
}

interface EngineManagerOptions {
  readonly options: {
    readonly engines?: EngineOptions | undefined;
    readonly settings: { readonly clusterId: Uint8Array };
    readonly clock: Clock;
    readonly timers: Timers;
    readonly log: Logger;
  };
  readonly countShards: () => number;
  readonly getLogs: () => readonly EngineShardLog[];
  readonly hearsMost: () => boolean;
  readonly isBehind: () => boolean;
  readonly schedule: () => void;
  readonly onFatal: (error: unknown) => void;
}

/** How long an unused connection stays open. It is not closed immediately because shards move one at a time. */
const UNUSED_MS = 10_000;

const FAULTS: Readonly<Record<ChainFault, string>> = {
  lacking:
    'this node is too far behind to catch up from the log engine: waiting for a snapshot or another node',
  lost: 'the log engine has lost or corrupted acknowledged records: the shard is halted until they are restored, or until parley recover --force moves the logs off the engine',
};

export class EngineManager implements EngineAccess {
  readonly counts: EngineCounts = { appends: 0, appendMs: 0, bytes: 0, failures: 0 };
  readonly hearsMost: () => boolean;
  readonly isBehind: () => boolean;
  readonly schedule: () => void;
  readonly #options: EngineManagerOptions;
  readonly #connections = new Map<
    string,
    { readonly line: EngineConnection; users: number; turn: number }
  >();

  constructor(options: EngineManagerOptions) {
    this.#options = options;
    this.hearsMost = options.hearsMost;
    this.isBehind = options.isBehind;
    this.schedule = options.schedule;
  }

  readonly resolveUrl = (named: string): string => this.#options.options.engines?.url ?? named;

  readonly acquire = (url: string): EngineConnection => {
    const { line } = this.#acquire(url);
    line.start();
    return line;
  };

  readonly release = (url: string): void => {
    const used = this.#connections.get(url);
    if (used === undefined || --used.users > 0) return;
    const turn = ++used.turn;
    this.#options.options.timers.after(UNUSED_MS, () => {
      if (used.users > 0 || used.turn !== turn || !this.#connections.delete(url)) return;
      void this.#close(used.line);
    });
  };

  readonly onFault = (shard: number, fault: ChainFault): void =>
    this.#options.options.log[fault === 'lost' ? 'error' : 'warn'](FAULTS[fault], { shard });

  /** Returns undefined if none of the local shards use an engine. */
  getReport(): EngineReport | undefined {
    const backend = this.#options.getLogs().find((log) => log.engineState !== 'own')?.keeper;
    if (backend === undefined) return undefined;
    const url = this.resolveUrl(backend.url);
    const line = this.#connections.get(url)?.line;
    return { url, durability: line?.durability, trouble: line?.trouble };
  }

  /** Runs `work` with the engine. Rejects if this node cannot open it. */
  async withEngine<T>(
    url: string,
    work: (engine: LogEngine, line: EngineConnection) => Promise<T>,
  ): Promise<T> {
    const { line } = this.#acquire(url);
    try {
      return await work(await line.waitUntilOpen(), line);
    } finally {
      this.release(url);
    }
  }

  /** Checks that this store would be able to use the given engine after a move, and rejects if not. Does not modify any logs. */
  async prepare(url: string): Promise<void> {
    if (this.resolveUrl(url) === url && (this.getReport()?.url ?? url) !== url)
      throw new ParleyError(
        'BAD_FIELD',
        'the logs are on an engine at a different address: move them back first (--to own)',
      );
    if (this.resolveUrl(url) !== url)
      throw new ParleyError(
        'BAD_FIELD',
        'PARLEY_LOG_URL names a different engine on this node: use the same address, or start the node without that setting',
      );
    await this.withEngine(url, (engine) => engine.getBounds());
  }

  /**
   * Starts moving each shard that this store leads, if the shard is ready to move. Shards move to the engine, or back
   * to their own logs if no URL is given. The caller repeats this call on all stores until every shard has moved.
   */
  async move(url: string | undefined): Promise<void> {
    if (url !== undefined) await this.prepare(url);
    const bounds =
      url === undefined ? [] : await this.withEngine(url, (engine) => engine.getBounds());
    for (const log of this.#options.getLogs())
      log.move(url === undefined ? undefined : { url, position: bounds[log.shard]?.last ?? 0 });
    this.schedule();
  }

  /** Closes the unused connections, because a connection is opened for a fixed number of shards. */
  closeUnused(): void {
    for (const [url, used] of this.#connections) {
      if (used.users > 0) continue;
      used.turn++;
      this.#connections.delete(url);
      void this.#close(used.line);
    }
  }

  async stop(): Promise<void> {
    for (const log of this.#options.getLogs()) log.close();
    const lines = [...this.#connections.values()];
    this.#connections.clear();
    await Promise.all(lines.map(({ line }) => this.#close(line)));
  }

  #acquire(url: string): { readonly line: EngineConnection } {
    const used = this.#connections.get(url) ?? {
      line: this.#createConnection(url),
      users: 0,
      turn: 0,
    };
    this.#connections.set(url, used);
    used.users++;
    return used;
  }

  #createConnection(url: string): EngineConnection {
    const { options, onFatal } = this.#options;
    const { engines, settings } = options;
    const refuse = (): never => {
      throw new ParleyError(
        'BAD_FIELD',
        'these logs are stored in a log engine: set PARLEY_LOG_URL to its address',
      );
    };
    return new EngineConnection({
      ...options,
      connect: () => (engines === undefined || url === '' ? refuse() : engines.open(url)),
      logs: {
        cluster: engines?.cluster ?? hex(settings.clusterId),
        shards: this.#options.countShards(),
      },
      seal: engines?.seal ?? { seal: refuse, open: refuse },
      counts: this.counts,
      onFatal,
    });
  }

  async #close(line: EngineConnection): Promise<void> {
    try {
      await line.close();
    } catch (error) {
      this.#options.options.log.warn('failed to close the log engine', { cause: String(error) });
    }
  }
}
