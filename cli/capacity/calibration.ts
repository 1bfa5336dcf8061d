/** Runs real load tests on one and three nodes. The costs are derived from the results. */
import { cpus } from 'node:os';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { computeUtilization, type Run, type Runs } from './fit.ts';
import { measureLinks } from './link-trial.ts';
import { measurePush } from './push-trial.ts';
import { DEFAULT_USAGE } from './usage-profile.ts';
import { withTrial, type Step, type TrialOptions, type TrialRun } from './trial.ts';
import { trialError } from './trial-device.ts';
import type { TrialContext } from './trial-nodes.ts';
import { readMachineResources } from '../../platform/system/machine-resources.ts';

const SECONDS = 2;
/** A saturated node is expected to use at least this fraction of a thread or of the CPU. */
const FULL_SHARE_MIN = 0.5;
/**
 * An unmeasured warm-up that gives the JIT time to compile the code. It runs at a fixed rate, because a saturated node
 * goes through few event loop iterations, so its code stays cold.
 */
const WARMING: Step = { messagesPerSecond: 600, groupShare: 0.1, marks: 1, seconds: 7 };
/**
 * Each step varies one factor to isolate its cost. The steps that saturate the nodes run last, because the unflushed
 * data they leave behind would delay messages in the lighter steps.
 */
const STEPS: readonly Step[] = [
  { messagesPerSecond: 1200, groupShare: 0, marks: 0, seconds: SECONDS },
  { messagesPerSecond: 300, groupShare: 0, marks: 1, seconds: SECONDS },
  { messagesPerSecond: 300, groupShare: 1, marks: 0, seconds: SECONDS },
  { messagesPerSecond: 30, groupShare: 1, marks: 1, seconds: SECONDS },
  { messagesPerSecond: 0, groupShare: 0, marks: 0, seconds: 2 },
  { messagesPerSecond: Infinity, groupShare: 0, marks: 0, seconds: SECONDS },
  { messagesPerSecond: Infinity, groupShare: 0, marks: 1, seconds: SECONDS },
  { messagesPerSecond: Infinity, groupShare: 0.3, marks: 2, seconds: SECONDS },
];
/** These rates are low, because a busy node throttles indexing, which moves its cost into a later step. */
const SEARCHED: readonly Step[] = [0, 150, 300].map((messagesPerSecond) => ({
  messagesPerSecond,
  groupShare: 0,
  marks: 1,
  seconds: 3 * SECONDS,
}));
/** Lets the index catch up with the warm-up. */
const RESTING: Step = { messagesPerSecond: 0, groupShare: 0, marks: 0, seconds: 15 };

export function describeMachine(): string {
  return `${cpus()[0]?.model.trim() ?? 'unknown processor'}, ${readMachineResources().cores} cores`;
}

export async function calibrate(
  context: TrialContext,
  print: (line: string) => void,
): Promise<Runs> {
  print('Measuring Links.');
  const linkUs = await measureLinks(context);
  print('Measuring one node and token refreshes.');
  const runs: Run[] = [];
  const measure = (nodes: number, operation: 'reconnect' | 'refresh') =>
    withTrial(context, toOptions(nodes, false), async (trial) => {
      const us = await trial.measureSessions(operation);
      runs.push(...(await runSteps(trial, STEPS)));
      return us;
    });
  const refresh = await measure(1, 'refresh');
  print('Measuring three nodes and reconnects.');
  const sessionUs = { reconnect: await measure(3, 'reconnect'), refresh };
  const isHeldBack = runs.some((run) => !run.isPaced && computeUtilization(run) < FULL_SHARE_MIN);
  if (isHeldBack)
    print('Other load or a slow disk slowed the nodes down, so these costs are unreliable.');
  const machine = `${describeMachine()}${isHeldBack ? ' (unreliable: slowed by other load or the disk)' : ''}`;
  print('Measuring search.');
  const withSearch = await withTrial(context, toOptions(1, true), (trial) =>
    runSteps(trial, SEARCHED, [WARMING, RESTING]),
  );
  print('Measuring push notifications.');
  const settings = { PARLEY_PUSH_THREADS: '1' };
  const push = await withTrial(
    context,
    { ...toOptions(1, false), directsEach: 2, settings },
    measurePush,
  );
  return { machine, linkUs, sessionUs, push, runs, withSearch };
}

function toOptions(nodes: number, hasSearch: boolean): TrialOptions {
  const flushIntervalMs = CONFIG_TABLE.flushIntervalMs.default;
  return { nodes, hasSearch, groupMembers: DEFAULT_USAGE.groupMembers, flushIntervalMs };
}

async function runSteps(
  trial: { run(step: Step): Promise<TrialRun> },
  steps: readonly Step[],
  unmeasured: readonly Step[] = [WARMING],
): Promise<Run[]> {
  for (const step of unmeasured) await trial.run(step);
  const runs: Run[] = [];
  for (const step of steps) {
    const one = await trial.run(step);
    const isEmpty = one.messagesPerSecond === 0 && step.messagesPerSecond > 0;
    if (isEmpty || (one.refusal !== '' && step.messagesPerSecond < Infinity))
      throw trialError(
        `this machine is too busy (messages failed with ${one.refusal || 'no response'})`,
      );
    runs.push(one);
  }
  return runs;
}
