/**
 * Pairs of users over WebSocket, in JSON.
 *
 *   k6 run -e URL=http://127.0.0.1:8080 -e PAIRS=20 -e WINDOW=8 -e SECONDS=10 bench/k6/pairs.ts
 */
import type { Options } from 'k6/options';
import { formatSummary, type Summary } from './metrics.ts';
import { PAIR_OPTIONS, preparePairs, runPairLoad, type Prepared } from './pair-load.ts';
import { createWebSocketConnector } from './websocket-transport.ts';

export const options: Options = PAIR_OPTIONS;

export function setup(): Prepared {
  return preparePairs();
}

export default function pair(prepared: Prepared): void {
  runPairLoad(createWebSocketConnector(prepared.url), prepared);
}

export function handleSummary(summary: Summary): { stdout: string } {
  return formatSummary('pairs', summary);
}
