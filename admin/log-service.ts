/** The admin.v1 handlers that report where the shards' logs are stored and move them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isEngineEra } from '../broker/consensus/log-backend.ts';
import type { EngineReport } from '../broker/runtime/log/engine-manager.ts';
import type { ShardReport, StoreReport } from '../broker/runtime/peers/store-report.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import type { Fields, Plain } from '../proto/codec.ts';
import type { Logs, NodeLogs } from '../proto/gen/parley/admin/v1/logs_pb.ts';
import type { Config } from '../platform/config/config-table.ts';
import { assertLogEngineTls } from '../platform/config/store-tls.ts';
import { isLogUrl, toDisplayUrl } from '../platform/data-directory/open-log-engine.ts';
import {
  areSnapshotsLocal,
  requireSnapshotStorage,
} from '../services/recovery/snapshots/snapshot-storage.ts';
import type { AdminCalls, AdminHandlers } from '../platform/service/admin-calls.ts';
import type { Problem } from './problems.ts';

export interface AdminLogs {
  report(): Promise<StoreReport>;
  engineReport(): Promise<EngineReport | undefined>;
  /** If `url` is undefined, the logs are moved back to the nodes. */
  stepLogMove(url: string | undefined, isCheck: boolean): Promise<void>;
}

interface LogServiceOptions {
  readonly config: Config;
  readonly brokers: () => readonly number[];
  /** Throws while the node is starting. */
  readonly store: () => AdminLogs;
  readonly getCalls: (node: number) => AdminCalls;
}

/** This is shorter than the timeout for calls made over the HTTP port. */
const MOVE_MS = 25_000;
const STEP_MS = 200;

export class LogService {
  readonly #options: LogServiceOptions;

  constructor(options: LogServiceOptions) {
    this.#options = options;
  }

  readonly getLogs: AdminHandlers['getLogs'] = ({ own }) =>
    own ? this.#getLocalLogs() : this.#getAllLogs();

  readonly stepLogMove: AdminHandlers['stepLogMove'] = async ({ url, check }) => {
    const { config, store } = this.#options;
    if (url !== '') {
      assertLogUrl(url, config);
      requireSnapshotStorage(config);
    }
    await store().stepLogMove(url === '' ? undefined : url, check);
    return this.#getLocalLogs();
  };

  /**
   * Each shard moves independently and has all of its data both before and after the move, so an interrupted move can
   * simply be retried.
   */
  readonly moveLogs: AdminHandlers['moveLogs'] = async ({ url }) => {
    const { config, getCalls } = this.#options;
    if (url !== '') assertLogUrl(url, config);
    const checked = new Set<number>();
    for (const untilMs = performance.now() + MOVE_MS; ; await sleep(STEP_MS)) {
      await this.#check(url, checked);
      const logs = await this.#getAllLogs();
      const arrived = logs.nodes.flatMap((one) => (url === '' ? one.ledOnOwn : one.ledOnEngine));
      const missing = logs.shards - new Set(arrived).size;
      if (logs.shards > 0 && missing === 0) return logs;
      if (performance.now() > untilMs) throw moveIncompleteError(missing, logs);
      // If a node stops in the meantime, other nodes take over its shards, and we call those nodes in the next round.
      const nodes = this.#options.brokers().filter((node) => checked.has(node));
      await Promise.allSettled(nodes.map((node) => getCalls(node).stepLogMove({ url })));
    }
  };

  /** Returns the problems to show in `parley doctor`. */
  async findProblems(): Promise<readonly Problem[]> {
    const { config, store } = this.#options;
    const [report, engine] = await Promise.all([store().report(), store().engineReport()]);
    const { shards, snapshotsFailing = 0 } = report;
    const found = [...findLogProblems(shards, engine, !config.logUrl.isEmpty())];
    if (snapshotsFailing > 0)
      found.push({
        what: `cannot update the snapshots of ${snapshotsFailing} shards, so their logs keep growing and retain deleted text`,
        advice:
          'check that media storage is writable and that the log engine can be trimmed; the server log shows the cause',
      });
    if (engine !== undefined && areSnapshotsLocal(config))
      found.push({
        what: 'stores its snapshots in its data directory, and would lose messages if that disk failed',
        advice: 'move the media folder elsewhere and set PARLEY_MEDIA_DIR to its path',
      });
    return found;
  }

  /**
   * Rejects if any of the available nodes cannot support the move. This node is checked first because it gives the most
   * specific error.
   */
  async #check(url: string, checked: Set<number>): Promise<void> {
    const { config, getCalls } = this.#options;
    const nodes = this.#options.brokers().filter((node) => !checked.has(node));
    for (const node of nodes.toSorted((a, b) => +(b === config.nodeId) - +(a === config.nodeId))) {
      try {
        await getCalls(node).stepLogMove({ url, check: true });
        checked.add(node);
      } catch (error) {
        const report = await getCalls(node)
          .getNode({})
          .catch(() => undefined);
        const { reason, message } = toParleyError(error);
        // A node that is down or still starting up will find out about the move from the other nodes.
        if (report !== undefined && report.replicas.length > 0)
          throw new ParleyError(reason, `node ${node} cannot take part in this move: ${message}`);
      }
    }
  }

  async #getLocalLogs(): Promise<Fields<Logs>> {
    const { config, store } = this.#options;
    const [{ shards }, engine] = await Promise.all([store().report(), store().engineReport()]);
    const led = shards.filter(({ isLeading }) => isLeading);
    const onEngine = led.filter(({ era }) => isEngineEra(era));
    const node: Fields<NodeLogs> = {
      node: config.nodeId,
      engine: engine === undefined ? '' : toDisplayUrl(engine.url),
      acknowledges: engine?.durability?.promise,
      warnings: engine?.durability?.warnings,
      trouble: engine?.trouble,
      ledOnOwn: toShardNumbers(led.filter(({ era }) => !isEngineEra(era))),
      ledOnEngine: toShardNumbers(onEngine),
      withoutSnapshot: toShardNumbers(onEngine.filter(({ hasSnapshot }) => !hasSnapshot)),
      hasSetting: !config.logUrl.isEmpty(),
    };
    return { shards: shards.length, nodes: [node] };
  }

  async #getAllLogs(): Promise<Plain<Logs>> {
    const { getCalls } = this.#options;
    const answers = await Promise.all(
      this.#options
        .brokers()
        .toSorted((a, b) => a - b)
        .map((node) =>
          getCalls(node)
            .getLogs({ own: true })
            .catch((error: unknown) => ({
              shards: 0,
              nodes: [{ ...SILENT, node, unreachable: toParleyError(error).message }],
            })),
        ),
    );
    return {
      shards: Math.max(...answers.map(({ shards }) => shards)),
      nodes: answers.flatMap(({ nodes }) => nodes),
    };
  }
}

const SILENT: Omit<Plain<NodeLogs>, 'node' | 'unreachable'> = {
  engine: '',
  acknowledges: '',
  warnings: [],
  trouble: '',
  ledOnOwn: [],
  ledOnEngine: [],
  withoutSnapshot: [],
  hasSetting: false,
};

export function findLogProblems(
  shards: readonly Pick<ShardReport, 'engineState' | 'isAbsent'>[],
  engine: EngineReport | undefined,
  hasSetting: boolean,
): readonly Problem[] {
  const count = (state: ShardReport['engineState']): number =>
    shards.filter(({ engineState }) => engineState === state).length;
  const found: Problem[] = (engine?.durability?.warnings ?? []).map((advice) => ({
    what: 'uses a log engine that can lose acknowledged writes',
    advice,
  }));
  if (engine?.trouble !== undefined)
    found.push({
      reason: 'log-engine',
      what: `cannot use the log engine: ${engine.trouble}`,
      advice: 'start the engine, or correct PARLEY_LOG_URL; sends resume automatically',
    });
  if (count('lost') > 0)
    found.push({
      reason: 'log-engine',
      what: `has messages in ${count('lost')} shards that the log engine has lost`,
      advice:
        'restore the engine’s data, or stop all nodes and abandon the engine with parley recover --force',
    });
  if (count('lacking') > 0)
    found.push({
      reason: 'log-engine',
      what: `is missing entries in ${count('lacking')} shards that the log engine no longer has`,
      advice:
        'start another node that stores these shards, or check that the snapshots are readable',
    });
  if (hasSetting && engine === undefined && shards.some(({ isAbsent }) => !isAbsent))
    found.push({
      what: 'has PARLEY_LOG_URL set, but stores its logs locally',
      advice: 'move them with parley log move --to <url>, or remove the setting',
    });
  return found;
}

function toShardNumbers(shards: readonly ShardReport[]): number[] {
  return shards.map(({ shard }) => shard);
}

function assertLogUrl(url: string, { cleartextHosts }: Config): void {
  if (!isLogUrl(url))
    throw new ParleyError(
      'BAD_FIELD',
      'the destination must be own, postgres://user:password@host/database or kafka://host/prefix; in a password, encode / ? # @ % as %2F %3F %23 %40 %25',
    );
  assertLogEngineTls(url, cleartextHosts);
}

function moveIncompleteError(missing: number, { shards, nodes }: Plain<Logs>): ParleyError {
  const causes = nodes.flatMap(({ node, unreachable, trouble: problem }) =>
    unreachable === '' && problem === '' ? [] : [`node ${node}: ${unreachable || problem}`],
  );
  return new ParleyError(
    'SHARD_UNAVAILABLE',
    `${missing} of ${shards} shards have not been moved${causes.length === 0 ? '' : ` (${causes.join('; ')})`}. A shard can move only while a majority of its nodes are running and caught up. No data is lost: run the command again`,
  );
}
