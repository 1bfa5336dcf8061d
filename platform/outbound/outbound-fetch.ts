/** HTTP/1.1 `fetch` through the outbound proxy, for URLs in the operator's settings. Other URLs need public-fetch.ts. */
import { platformFetch } from '../../core/portable/platform-fetch.ts';
import { getOutboundProxy } from './proxy.ts';

let dispatcher: Promise<unknown> | undefined;

export async function outboundFetch(url: string | URL, init: RequestInit): Promise<Response> {
  if (getOutboundProxy() === undefined) return platformFetch(url, init);
  dispatcher ??= import('./proxy-pools.ts').then((pools) => pools.createFetchDispatcher());
  return fetch(url, { ...init, dispatcher: await dispatcher } as RequestInit);
}
