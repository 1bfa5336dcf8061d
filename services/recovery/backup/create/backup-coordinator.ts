/** Runs a backup of the whole cluster from this node, and starts again without any node that fails. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { BackupStatus } from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';
import type { AdminCalls } from '../../../../platform/service/admin-calls.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import type { BackupOutcome } from '../backup-job.ts';
import { formatShards, planBackup, type BackupPlan } from './backup-plan.ts';
import type { BackupRequest, RunProcess } from '../backup-runner.ts';
import { createStepCaller, type StepHandlers } from './backup-steps.ts';
import type { BackupStorage } from '../contract.ts';
import { createCoordinatorSteps } from './coordinator-steps.ts';

export interface BackupPeers {
  /** The IDs of all members, including this node. */
  readonly listNodes: () => readonly number[];
  readonly getCalls: (
    node: number,
  ) => Pick<AdminCalls, 'getBackupStatus' | 'stepBackup' | 'getNode'>;
}

export type NodeStatus = Plain<BackupStatus> & { readonly node: number };

interface CoordinatorOptions {
  readonly node: number;
  readonly peers: BackupPeers;
  readonly openStorage: (place: string) => Promise<BackupStorage>;
  readonly log: Logger;
}

const ATTEMPTS_MAX = 3;
/** Long enough for the processes of a failed attempt to exit, and for a shard to finish splitting. */
const SETTLE_MS = 10_000;
const POLL_MS = 500;
const CHECKING_NODES_MAX = 8;

/** While a backup is due or running, a schedule check calls every node, so the nodes of a large cluster take turns. */
export function isCheckRound(nodes: readonly number[], node: number, round: number): boolean {
  const period = Math.ceil(nodes.length / CHECKING_NODES_MAX);
  return period <= 1 || (round + nodes.indexOf(node)) % period === 0;
}

/** Omits the nodes that do not respond. */
export async function fetchStatuses(peers: BackupPeers): Promise<readonly NodeStatus[]> {
  const results = await Promise.allSettled(
    peers
      .listNodes()
      .map(async (node) => ({ ...(await peers.getCalls(node).getBackupStatus({})), node })),
  );
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

export class BackupCoordinator {
  readonly #options: CoordinatorOptions;
  #attempt: { readonly token: string; readonly steps: Partial<StepHandlers> } | undefined;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
  }

  /** Returns no steps once the attempt with this token has ended, which stops the other nodes' processes. */
  getSteps(token: string): Partial<StepHandlers> {
    return this.#attempt?.token === token ? this.#attempt.steps : {};
  }

  async run(request: BackupRequest, runProcess: RunProcess): Promise<BackupOutcome> {
    const { peers, log } = this.#options;
    const failures = new Map<number, string>();
    for (let attempt = 1; ; attempt++) {
      const { plan, statuses } = await this.#plan(failures);
      if (plan.missing.length > 0) {
        const silentNodes = peers
          .listNodes()
          .filter((id) => !statuses.some(({ node }) => node === id));
        const causes = [...failures.values(), ...silentNodes.map((id) => `node ${id} is down`)];
        const why = `no running node has an up-to-date copy of ${formatShards(plan.missing)}${causes.length > 0 ? ` (${causes.join('; ')})` : ''}: run parley doctor, then create the backup again`;
        return { is: 'failed', why, isBlocked: true };
      }
      const outcome = await this.#runAttempt(plan, request, runProcess);
      if (outcome.is !== 'failed' || outcome.node === undefined) return outcome;
      const why = `node ${outcome.node}: ${outcome.why}`;
      if (attempt === ATTEMPTS_MAX) return { is: 'failed', why, isBlocked: true };
      log.warn('a node could not contribute to the backup: starting again', { cause: why });
      failures.set(outcome.node, why);
    }
  }

  /** Uses a node that has failed or is busy only if the backup would otherwise be incomplete. */
  async #plan(failures: ReadonlyMap<number, string>): Promise<{
    readonly plan: ReturnType<typeof planBackup>;
    readonly statuses: readonly NodeStatus[];
  }> {
    const { node: own, peers } = this.#options;
    for (const untilMs = REAL_CLOCK.monotonicMs() + SETTLE_MS; ; await sleep(POLL_MS)) {
      const statuses = await fetchStatuses(peers);
      const shardCount = Math.max(1, ...statuses.map(({ shardTimesMs }) => shardTimesMs.length));
      const idle = statuses.filter(({ node, running }) => node === own || !running);
      const needsFiles = statuses.some(({ hasFiles }) => hasFiles);
      const healthy = idle.filter(({ node }) => !failures.has(node));
      for (const candidates of idle.length === statuses.length ? [healthy, idle] : [healthy]) {
        const plan = planBackup(own, shardCount, candidates);
        if (plan.missing.length === 0 && needsFiles === candidates.some(({ hasFiles }) => hasFiles))
          return { plan, statuses };
      }
      if (REAL_CLOCK.monotonicMs() > untilMs)
        return { plan: planBackup(own, shardCount, statuses), statuses };
    }
  }

  async #runAttempt(
    plan: BackupPlan,
    request: BackupRequest,
    runProcess: RunProcess,
  ): Promise<BackupOutcome> {
    const { peers, openStorage } = this.#options;
    const token = randomUUID();
    this.#attempt = { token, steps: createCoordinatorSteps(await openStorage(request.place)) };
    try {
      for (const { node } of plan.shares.filter((share) => share.node !== plan.coordinator))
        try {
          const call = createStepCaller(peers.getCalls(node), node, token);
          await call('startShare', { plan, isAwaited: request.isAwaited });
        } catch (error) {
          return { is: 'failed', why: toParleyError(error).message, node };
        }
      return await runProcess({ ...request, act: 'make', cluster: { plan, token } });
    } finally {
      this.#attempt = undefined;
    }
  }
}
