/** Runs one k6 virtual user's share of the communities through every step. */
import exec from 'k6/execution';
import { formatMs, formatNumber } from '../report/content.ts';
import { readInteger } from '../run/environment.ts';
import { reportProblem, throwIfStalled } from '../run/failures.ts';
import { increment } from '../run/metrics.ts';
import { sleep } from '../run/sleep.ts';
import { CommunityLoad, type RunContext } from './community-load.ts';
import type { Dataset } from './dataset.ts';
import { getQuantileMs } from './observations.ts';
import { Recorder, type Entry } from './recorder.ts';
import { listCommunities, listPeriods, type Settings } from './schedule.ts';

const POLL_MS = 250;
/** Disconnects must not delay the last deliveries of other virtual users and parts. */
const LINGER_MS = 2000;
const CLOCK_ERROR_MS_MAX = 2000;

export function countVirtualUsers(settings: Settings, part: number): number {
  return Math.min(readInteger('HOLDERS', 10), listCommunities(settings, part).length);
}

export async function runVirtualUser(
  settings: Settings,
  part: number,
  dataset: Dataset,
): Promise<void> {
  const periods = listPeriods(settings);
  const recorder = new Recorder(periods, dataset.startMs, (entry) => logProgress(settings, entry));
  const context: RunContext = {
    settings,
    dataset,
    recorder,
    webSocketUrl: dataset.webSocketUrl,
    endMs: dataset.startMs + (periods.at(-1)?.endMs ?? 0),
    waitingSinceMs: undefined,
    clockErrorMs: 0,
    isStopped: false,
  };
  const virtualUsers = countVirtualUsers(settings, part);
  const loads = listCommunities(settings, part).flatMap((index, position) =>
    position % virtualUsers === exec.vu.idInTest - 1
      ? [new CommunityLoad(context, index, position)]
      : [],
  );
  try {
    await Promise.race([supervise(context, loads), ...loads.map((load) => load.run())]);
    recorder.publishFinished(context.endMs);
    increment('completed');
  } catch (error) {
    reportProblem((error as Error).message);
  } finally {
    context.isStopped = true;
    recorder.publishRest();
    for (const load of loads) load.stop();
  }
}

async function supervise(context: RunContext, loads: readonly CommunityLoad[]): Promise<void> {
  const { settings, recorder, endMs } = context;
  while (Date.now() < endMs + LINGER_MS || !loads.every(({ isSettled }) => isSettled)) {
    await sleep(POLL_MS);
    for (const load of loads) load.expireMessages();
    recorder.publishFinished();
    throwIfStalled(context.waitingSinceMs ?? Infinity, 'The server sent nothing');
    if (settings.PARTS > 1 && context.clockErrorMs > CLOCK_ERROR_MS_MAX)
      throw new Error(
        "This machine's clock differs from the server's, so the parts would not run in step. Synchronize the clocks with NTP.",
      );
  }
}

function logProgress(settings: Settings, { period, latency }: Entry): void {
  const { step = 0, minute = 0 } = listPeriods(settings)[period] ?? {};
  if (exec.vu.idInTest !== 1) return;
  const users = formatNumber(settings.USERS[step] ?? 0);
  const p99 = formatMs(getQuantileMs(latency, 0.99));
  const progress =
    minute === 0
      ? 'warm-up finished'
      : `minute ${minute} of ${settings.MINUTES}: P99 ${p99} in a sample of the users`;
  // oxlint-disable-next-line no-console
  console.info(`${users} users, ${progress}`);
}
