/** Measures the CPU time of one request to FCM and to a Web Push service. Each checkout's providers get their own process. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { getLaunch } from '../../tests/harness/checkout.ts';
import { estimateTypicalRatio } from '../compare/intervals.ts';
import type { BenchOptions, Report } from '../options.ts';
import { setUpTls } from '../load/tls.ts';

const WARM_TURNS = 3;
const TURN_MS_MAX = 120_000;

export async function runPushRequests({
  against,
  tls,
  turns,
}: BenchOptions & { readonly against?: string }): Promise<Report> {
  const service = createService(tls);
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const url = `${tls ? 'https' : 'http'}://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const senders = [getLaunch().root, ...(against === undefined ? [] : [against])].map((root) =>
    fork(new URL('push-requests-sender.ts', import.meta.url), [root, url]),
  );
  try {
    return {
      fcm: await measure(senders, 'fcm', turns),
      webPush: await measure(senders, 'webpush', turns),
    };
  } finally {
    for (const sender of senders) sender.kill();
    service.closeAllConnections();
    service.close();
  }
}

async function measure(
  senders: readonly ChildProcess[],
  provider: string,
  turns: number,
): Promise<Report> {
  const costs: [number, number][] = [];
  const sides = [...senders.entries()];
  for (let turn = -WARM_TURNS; turn < turns; turn++) {
    const cost: [number, number] = [0, 0];
    for (const [side, sender] of sides.reverse()) cost[side] = await runTurn(sender, provider);
    const shown = cost.slice(0, sides.length).map(Math.round).join(' against ');
    process.stderr.write(
      `${provider}, ${turn < 0 ? 'warm-up' : `turn ${turn + 1}`}: ${shown} µs\n`,
    );
    if (turn >= 0) costs.push(cost);
  }
  const getMean = (side: 0 | 1): number =>
    Math.round(costs.reduce((sum, cost) => sum + cost[side], 0) / turns);
  return {
    cpuUsPerRequest: getMean(0),
    ...(senders.length > 1 && {
      againstUsPerRequest: getMean(1),
      cpu: estimateTypicalRatio(costs),
    }),
  };
}

export function runTurn(
  sender: ChildProcess,
  provider: string,
  timeoutMs: number = TURN_MS_MAX,
): Promise<number> {
  let timer: NodeJS.Timeout | undefined;
  return new Promise<number>((resolve, reject) => {
    const late = `a sender did not finish its turn within ${timeoutMs / 1000} s: try again on an idle machine`;
    timer = setTimeout(() => reject(new TypeError(late)), timeoutMs);
    const fail = (): void => reject(new TypeError('a sender failed: see the error above'));
    sender.once('exit', fail).once('message', (cpuUs) => {
      sender.off('exit', fail);
      resolve(Number(cpuUs));
    });
    sender.send(provider, (error) => error && fail());
  }).finally(() => clearTimeout(timer));
}

/** Accepts every request without checking it. */
function createService(isTls: boolean): Server {
  const respond: RequestListener = (request, response) =>
    void request.resume().once('end', () => {
      if (request.url === '/token') response.end('{"access_token":"token","expires_in":3600}');
      else if (request.url === '/device') response.writeHead(201, { 'content-length': 0 }).end();
      else response.end('{"name":"projects/bench/messages/1"}');
    });
  const options = { keepAliveTimeout: 60_000 };
  if (!isTls) return createServer(options, respond);
  const { PARLEY_TLS_CERT_FILE: cert = '', PARLEY_TLS_KEY_FILE: key = '' } = setUpTls();
  return createTlsServer({ ...options, cert: readFileSync(cert), key: readFileSync(key) }, respond);
}
