/**
 * Manages the engines that store the logs of a store's shards (usually zero or one). Also moves the logs of the shards
 * that this store leads.
 */
import { hex } from '../../../core/bytes.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/observe.ts';
import type {
  Durability,
  LogEngine,
  RecordSeal,
} from '../../../storage-engine/log-engines/contract.ts';
import type { SnapshotOptions } from '../snapshots/contract.ts';
import type { ChainFault } from './chain-reader.ts';
import { EngineLine, type EngineCounts } from './engine-line.ts';
import type { EngineAccess, EngineShardLog } from './engine-shard-log.ts';

export interface EngineOptions {
  /** New shards start on the engine at this URL. The URL also overrides any address recorded in a log. */
  readonly url: string | undefined;
  /**
   * Identifies the cluster that owns the logs when the ID is not enough, because a restored copy has the same ID as its
   * original.
   */
  readonly cluster?: string;
  readonly open: (url: string) => LogEngine | Promise<LogEngine>;
  readonly seal: RecordSeal;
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

interface EngineLinesParts {
  readonly options: {
    readonly engines?: EngineOptions | undefined;
    readonly limits: { readonly shards: number };
    readonly settings: { readonly clusterId: Uint8Array };
    readonly clock: Clock;
    readonly timers: Timers;
    readonly log: Logger;
  };
  readonly logs: () => readonly EngineShardLog[];
  readonly hearsMost: () => boolean;
  readonly isBehind: () => boolean;
  readonly arm: () => void;
  readonly fatal: (error: unknown) => void;
}

/** How long an unused connection stays open. It is not closed immediately because shards move one at a time. */
const UNUSED_MS = 10_000;

const FAULTS: Readonly<Record<ChainFault, string>> = {
  lacking:
    'this node is too far behind to catch up from the log engine: waiting for a snapshot or another node',
  lost: 'the log engine has lost or corrupted acknowledged records: the shard is halted until they are restored, or until parley recover --force moves the logs off the engine',
};

export class EngineLines implements EngineAccess {
  readonly counts: EngineCounts = { appends: 0, appendMs: 0, bytes: 0, failures: 0 };
  readonly hearsMost: () => boolean;
  readonly isBehind: () => boolean;
  readonly arm: () => void;
  readonly #parts: EngineLinesParts;
  readonly #lines = new Map<string, { readonly line: EngineLine; users: number; turn: number }>();

  constructor(parts: EngineLinesParts) {
    this.#parts = parts;
    this.hearsMost = parts.hearsMost;
    this.isBehind = parts.isBehind;
    this.arm = parts.arm;
  }

  readonly urlFor = (named: string): string => this.#parts.options.engines?.url ?? named;

  readonly take = (url: string): EngineLine => {
    const { line } = this.#use(url);
    line.start();
    return line;
  };

  readonly giveBack = (url: string): void => {
    const used = this.#lines.get(url);
    if (used === undefined || --used.users > 0) return;
    const turn = ++used.turn;
    this.#parts.options.timers.after(UNUSED_MS, () => {
      if (used.users > 0 || used.turn !== turn || !this.#lines.delete(url)) return;
      void this.#close(used.line);
    });
  };

  readonly failed = (shard: number, fault: ChainFault): void =>
    this.#parts.options.log[fault === 'lost' ? 'error' : 'warn'](FAULTS[fault], { shard });

  /** Returns undefined if no local shard is on an engine. */
  report(): EngineReport | undefined {
    const keeper = this.#parts.logs().find((log) => log.engineState !== 'own')?.keeper;
    if (keeper === undefined) return undefined;
    const url = this.urlFor(keeper.url);
    const line = this.#lines.get(url)?.line;
    return { url, durability: line?.durability, trouble: line?.trouble };
  }

  /** Runs `work` with the engine. Rejects if this node cannot open it. */
  async using<T>(
    url: string,
    work: (engine: LogEngine, line: EngineLine) => Promise<T>,
  ): Promise<T> {
    const { line } = this.#use(url);
    try {
      return await work(await line.opened(), line);
    } finally {
      this.giveBack(url);
    }
  }

  /** Checks that this store could follow a move to the given engine, and rejects if not. Does not change any log. */
  async prepare(url: string): Promise<void> {
    if (this.urlFor(url) === url && (this.report()?.url ?? url) !== url)
      throw new ParleyError(
        'BAD_FIELD',
        'the logs are on an engine at a different address: move them back first (--to own)',
      );
    if (this.urlFor(url) !== url)
      throw new ParleyError(
        'BAD_FIELD',
        'PARLEY_LOG_URL names a different engine on this node: use the same address, or start the node without that setting',
      );
    await this.using(url, (engine) => engine.bounds());
  }

  /**
   * Starts moving each shard that this store leads, if the shard is ready to move. Shards move to the engine, or back
   * to their own logs if no URL is given. The caller repeats this call on all stores until every shard has moved.
   */
  async move(url: string | undefined): Promise<void> {
    if (url !== undefined) await this.prepare(url);
    const bounds = url === undefined ? [] : await this.using(url, (engine) => engine.bounds());
    for (const log of this.#parts.logs())
      log.move(url === undefined ? undefined : { url, position: bounds[log.shard]?.last ?? 0 });
    this.arm();
  }

  async stop(): Promise<void> {
    for (const log of this.#parts.logs()) log.close();
    const lines = [...this.#lines.values()];
    this.#lines.clear();
    await Promise.all(lines.map(({ line }) => this.#close(line)));
  }

  #use(url: string): { readonly line: EngineLine } {
    const used = this.#lines.get(url) ?? { line: this.#newLine(url), users: 0, turn: 0 };
    this.#lines.set(url, used);
    used.users++;
    return used;
  }

  #newLine(url: string): EngineLine {
    const { options, fatal } = this.#parts;
    const { engines, limits, settings } = options;
    const refuse = (): never => {
      throw new ParleyError(
        'BAD_FIELD',
        'these logs are stored in a log engine: set PARLEY_LOG_URL to its address',
      );
    };
    return new EngineLine({
      ...options,
      connect: () => (engines === undefined || url === '' ? refuse() : engines.open(url)),
      logs: { cluster: engines?.cluster ?? hex(settings.clusterId), shards: limits.shards },
      seal: engines?.seal ?? { seal: refuse, open: refuse },
      counts: this.counts,
      fatal,
    });
  }

  async #close(line: EngineLine): Promise<void> {
    try {
      await line.close();
    } catch (error) {
      this.#parts.options.log.warn('failed to close the log engine', { cause: String(error) });
    }
  }
}
