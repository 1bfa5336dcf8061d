/** Names the nodes that keep a command waiting. A slow node may only be busy, so the notice does not end the command. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import { withAdmin } from '../server/operator/admin-client.ts';
import { readNodeNumber } from '../cluster/membership/cluster-discovery.ts';
import { findOwnerPid } from '../platform/data-directory/data-directory.ts';
import { readProcessState } from '../platform/data-directory/process-state.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { loadSettings } from './command-support.ts';
import { formatProblem, type Finding } from './findings.ts';
import { printMessage } from './output.ts';

const FIRST_POLL_MS = 500;
const POLL_MS = 2000;
/** Longer than the second that the local node waits for the others. */
const NOTICE_MS = 1500;
const GIVE_UP_MS = 20_000;

export class UnresponsiveNodeError extends ParleyError {
  readonly finding: Finding;

  constructor(finding: Finding) {
    super('BACKEND_UNAVAILABLE', `${formatProblem(finding)}; ${finding.advice}`);
    this.finding = finding;
  }
}

/** Like `callServer`, for work that waits for every node. Rejects with UnresponsiveNodeError if the local node hangs. */
export function callCluster<T>(
  command: Command,
  work: (admin: AdminCalls, isRunning: boolean) => Promise<T>,
): Promise<T> {
  return withAdmin(loadSettings(command), async (admin, dataDir) => {
    if (dataDir === undefined) return work(admin, false);
    const done = new AbortController();
    try {
      return await Promise.race([work(admin, true), watchNodes(admin, dataDir, done.signal)]);
    } finally {
      done.abort();
    }
  });
}

async function watchNodes(admin: AdminCalls, dataDir: string, signal: AbortSignal): Promise<never> {
  const named = new Set<number>();
  const name = (node: number): void => {
    if (!named.has(node) && !signal.aborted) printMessage(`Waiting for node ${node} to respond…`);
    named.add(node);
  };
  for (let pauseMs = FIRST_POLL_MS; ; pauseMs = POLL_MS) {
    await sleep(pauseMs, undefined, { signal });
    // The command reports any error itself.
    const poll = admin.listSlowNodes({}).catch(() => ({ nodes: [] }));
    for (let waitedMs = NOTICE_MS; ; waitedMs += NOTICE_MS) {
      if (await Promise.race([poll, sleep(NOTICE_MS, undefined, { signal })])) break;
      const node = readNodeNumber(dataDir);
      assertMayRespond(node, findOwnerPid(dataDir), waitedMs);
      name(node);
    }
    for (const node of (await poll).nodes) name(node);
  }
}

function assertMayRespond(node: number, pid: number | undefined, waitedMs: number): void {
  const elsewhere = 'to reach the rest of a cluster, run this command on another node';
  if (pid !== undefined && readProcessState(pid)?.isSuspended === true)
    throw new UnresponsiveNodeError({
      node,
      what: `is not responding: process ${pid} is suspended`,
      advice: `resume it with "kill -CONT ${pid}"; ${elsewhere}`,
    });
  if (waitedMs >= GIVE_UP_MS)
    throw new UnresponsiveNodeError({
      node,
      what: `is not responding: its admin socket has been silent for ${GIVE_UP_MS / 1000} s`,
      advice: `check this machine's CPU, memory and disk, and restart the node if it stays silent; ${elsewhere}`,
    });
}
