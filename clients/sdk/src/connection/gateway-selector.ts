/**
 * Keeps the client on the nearest gateway that responds. This module loads only if the server spans regions. It probes
 * after each connect, and whenever a request gets no response, because a lost region does not close its connections.
 */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import type { HostPort } from '../host.ts';
import { isDowngrade, type Gateways } from './gateways.ts';

export interface SelectorOptions {
  readonly host: Pick<HostPort, 'after' | 'monotonicMs'>;
  readonly gateways: Gateways;
  /** Returns false once the connection has closed. */
  readonly isOpen: () => boolean;
  /** The requests that await a response, by ID, oldest first. */
  readonly pending: ReadonlyMap<number, unknown>;
  /** Registers a listener for the connection's pings, which it sends when a request stalls. */
  readonly onPing: (listener: () => void) => void;
  readonly reconnect: () => void;
}

interface Gateway {
  readonly url: string;
  readonly region: string;
  readonly draining: boolean;
}

const CHECK_MS = 500;
const PROBE_MS_MAX = 1000;
const LIST_MS_MAX = 10_000;
const REGIONS_MAX = 8;
/** Another gateway must be this much faster, so that jitter does not cause a reconnect. */
const GAIN_MS_MIN = 30;
/** A gateway may answer probes but reject connections, so moves for latency alone are rate-limited. */
const MOVE_INTERVAL_MS = 600_000;
const nextMoveMs = new WeakMap<Gateways, number>();
const lastLists = new WeakMap<Gateways, readonly Gateway[]>();

/** Has no effect after the connection has closed. */
export async function watchGateways(options: SelectorOptions): Promise<void> {
  const { host, gateways, isOpen, pending } = options;
  const current = gateways.url;
  const sleep = (ms: number): Promise<void> => new Promise((done) => host.after(ms, done));
  const previous = lastLists.get(gateways);
  let listed = (await fetchList(current, previous ? PROBE_MS_MAX : LIST_MS_MAX)) ?? previous;
  for (let waitedMs = CHECK_MS; listed === undefined; waitedMs += CHECK_MS) {
    await sleep(CHECK_MS);
    if (!isOpen()) return;
    if (waitedMs % LIST_MS_MAX === 0) listed = await fetchList(current, LIST_MS_MAX);
  }
  lastLists.set(gateways, listed);
  const candidates = pickCandidates(listed, current);
  const latencies = await measureLatencies([current, ...candidates], host);
  const getMs = (url: string): number => latencies.get(url) ?? PROBE_MS_MAX;
  const ranked = candidates.sort((a, b) => getMs(a) - getMs(b));
  if (!isOpen()) return;
  gateways.setUrls(listed.map(({ url }) => url));
  gateways.prefer([current, ...ranked]);
  const mayMove = host.monotonicMs() >= (nextMoveMs.get(gateways) ?? -Infinity);
  const nearer = ranked.find((url) => mayMove && getMs(url) + GAIN_MS_MIN < getMs(current));
  if (ranked.length > 0) options.onPing(() => void leaveIfDown(current, ranked, options));
  if (nearer === undefined) return;
  // A reconnect would fail the pending calls.
  while (isOpen() && pending.size > 0) await sleep(CHECK_MS);
  if (!isOpen()) return;
  nextMoveMs.set(gateways, host.monotonicMs() + MOVE_INTERVAL_MS);
  moveTo(nearer, options);
}

/** A response from another region shows that the device's network works, so the ping's timeout need not pass. */
async function leaveIfDown(
  current: string,
  ranked: readonly string[],
  options: SelectorOptions,
): Promise<void> {
  const [stalled] = options.pending.keys();
  if (stalled === undefined) return;
  const [isUp, ...areUp] = await Promise.all([current, ...ranked].map(probe));
  const fallback = ranked.find((_, i) => areUp[i]);
  if (isUp === false && fallback !== undefined && options.pending.has(stalled) && options.isOpen())
    moveTo(fallback, options);
}

function moveTo(url: string, { gateways, reconnect }: SelectorOptions): void {
  gateways.prefer([url]);
  reconnect();
}

/** Picks one other gateway per region. The server lists the least loaded gateways first. */
function pickCandidates(listed: readonly Gateway[], current: string): string[] {
  const byRegion = new Map<string, string>();
  for (const { url, region, draining } of listed)
    if (!draining && url !== current && !byRegion.has(region)) byRegion.set(region, url);
  return [...byRegion.values()].slice(0, REGIONS_MAX);
}

/** Keeps the best of three probes, because the first includes the handshakes. Omits gateways that do not respond. */
async function measureLatencies(
  urls: readonly string[],
  host: SelectorOptions['host'],
): Promise<ReadonlyMap<string, number>> {
  const latencies = new Map<string, number>();
  await Promise.all(
    urls.map(async (url) => {
      for (let round = 0; round < 3; round++) {
        const startMs = host.monotonicMs();
        if (!(await probe(url))) return;
        latencies.set(url, Math.min(latencies.get(url) ?? Infinity, host.monotonicMs() - startMs));
      }
    }),
  );
  return latencies;
}

async function probe(url: string): Promise<boolean> {
  try {
    const response = await requestList(url, PROBE_MS_MAX);
    await response.arrayBuffer();
    // A rate-limited request also shows that the gateway is up.
    return response.ok || response.status === 429;
  } catch {
    return false;
  }
}

async function fetchList(url: string, timeoutMs: number): Promise<readonly Gateway[] | undefined> {
  try {
    const list: unknown = await (await requestList(url, timeoutMs)).json();
    if (!Array.isArray(list)) return undefined;
    return (list as Gateway[]).filter((gateway) => !isDowngrade(url, gateway.url));
  } catch {
    return undefined;
  }
}

function requestList(url: string, timeoutMs: number): Promise<Response> {
  const base = url.replace(/^ws/, 'http').replace(/\/(v1\/ws)?$/, '');
  return platformFetch(`${base}/v1/gateways`, { signal: AbortSignal.timeout(timeoutMs) });
}
