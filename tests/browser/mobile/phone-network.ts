/** The servers that a simulated phone can reach. The mobile app's Jest harness loads this file outside its sandbox. */
import { FaultyProxy } from '../../harness/peers/faulty-proxy.ts';

export const nodeGlobals: Pick<typeof globalThis, 'Blob' | 'fetch' | 'WebSocket'> = {
  Blob,
  fetch,
  WebSocket,
};

const proxies = new Map<string, FaultyProxy>();
/** Stands for every unreachable address. */
let closed: FaultyProxy | undefined;

/** Lets phones reach `url`, through the returned proxy. */
export async function connectPhones(url: string): Promise<FaultyProxy> {
  if (closed === undefined) {
    closed = new FaultyProxy(() => url);
    closed.disconnect();
    await closed.start();
  }
  const proxy = new FaultyProxy(() => url);
  await proxy.start();
  proxies.set(new URL(url).host, proxy);
  restoreConnections();
  return proxy;
}

export function findProxy(host: string): FaultyProxy | undefined {
  return proxies.get(host);
}

/** Returns a WebSocket URL at which every connection fails. */
export function getClosedUrl(): string {
  return closed?.url.replace('http', 'ws') ?? '';
}

export function cutConnections(): void {
  for (const proxy of proxies.values()) proxy.disconnect();
}

export function restoreConnections(): void {
  for (const proxy of proxies.values()) {
    proxy.clearFaults();
    proxy.rewriteHost();
  }
}

export async function stopNetwork(): Promise<void> {
  await Promise.all([...proxies.values(), ...(closed ? [closed] : [])].map((each) => each.stop()));
  proxies.clear();
  closed = undefined;
}
