/**
 * Pairs of users over long-polling.
 *
 *   k6 run -e URL=http://127.0.0.1:8080 -e PAIRS=20 -e WINDOW=8 -e SECONDS=10 bench/k6/poll.ts
 */
import type { Options } from 'k6/options';
import { formatSummary, type Summary } from './metrics.ts';
import { PAIR_OPTIONS, preparePairs, runPairLoad, type Prepared } from './pair-load.ts';
import { connectLongPolling } from './poll-transport.ts';

export const options: Options = PAIR_OPTIONS;

export function setup(): Prepared {
  return preparePairs();
}

export default function pair(prepared: Prepared): void {
  runPairLoad(connectLongPolling, prepared);
}

export function handleSummary(summary: Summary): { stdout: string } {
  return formatSummary('poll', summary);
}
