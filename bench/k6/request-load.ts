/**
 * Each of STREAMS users sends messages of BYTES bytes sequentially, one request per message. At the end, the recipients
 * count how many messages they can read.
 */
import exec from 'k6/execution';
import http from 'k6/http';
import type { Options } from 'k6/options';
import { createUsers, type Account } from './accounts.ts';
import { ackMs, deliveries, duplicates, abortOnRejection, sends, TREND_STATS } from './metrics.ts';
import { count, FILLING, SECONDS, URL_BASE } from './environment.ts';

const STREAMS = count('STREAMS', 10);

export const REQUEST_OPTIONS: Options = {
  scenarios: {
    requests: {
      executor: 'per-vu-iterations',
      vus: STREAMS,
      iterations: 1,
      maxDuration: `${SECONDS + 30}s`,
    },
  },
  setupTimeout: '120s',
  summaryTrendStats: TREND_STATS,
};

export interface Prepared {
  readonly users: readonly Account[];
}

/** Builds the request path and body for sending the given content to an address. */
export type SendRequest = (to: string, body: object) => readonly [path: string, request: object];

export function prepareUsers(): Prepared {
  return { users: createUsers(STREAMS * 2) };
}

export function runRequestLoad(requestOf: SendRequest, { users }: Prepared): void {
  const first = (exec.vu.idInTest - 1) * 2;
  const [from, to] = [users[first], users[first + 1]];
  if (from === undefined || to === undefined) throw new TypeError('more streams than users');
  const until = Date.now() + SECONDS * 1000;
  let sent = 0;
  while (Date.now() < until) {
    const now = Date.now();
    const body = { message: { text: { body: `${now} ${FILLING}` } } };
    const [path, request] = requestOf(`direct:${to.userId}`, body);
    const response = http.post(`${URL_BASE}${path}`, JSON.stringify(request), getAuthParams(from));
    const { sequence, reason } = response.json() as { sequence?: number; reason?: string };
    // The generated code encodes 64-bit integers as JSON strings.
    if (Number(sequence) !== sent + 1) return abortOnRejection(reason ?? response.status_text);
    sent++;
    ackMs.add(Date.now() - now);
    sends.add(1);
  }
  const path = `${URL_BASE}/v1/conversations/direct:${from.userId}`;
  const { messageCount } = http.get(path, getAuthParams(to)).json() as { messageCount: number };
  deliveries.add(messageCount);
  duplicates.add(messageCount - sent);
}

function getAuthParams({ accessToken }: Account): { headers: Record<string, string> } {
  return {
    headers: { 'content-type': 'application/json', authorization: `Bearer ${accessToken}` },
  };
}
