/**
 * Sends messages over REST, one request per message.
 *
 *   k6 run -e URL=http://127.0.0.1:8080 -e STREAMS=10 -e SECONDS=10 bench/k6/rest.ts
 */
import type { Options } from 'k6/options';
import { formatSummary, type Summary } from './metrics.ts';
import { prepareUsers, REQUEST_OPTIONS, runRequestLoad, type Prepared } from './request-load.ts';

export const options: Options = REQUEST_OPTIONS;

export function setup(): Prepared {
  return prepareUsers();
}

export default function send(prepared: Prepared): void {
  runRequestLoad((to, body) => [`/v1/conversations/${to}/messages`, { body }], prepared);
}

export function handleSummary(summary: Summary): { stdout: string } {
  return formatSummary('rest', summary);
}
