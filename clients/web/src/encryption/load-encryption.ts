/**
 * Loads encryption if the server supports it. The server is queried only on the first start, and the result is cached
 * so that an offline start can use it. The client reports any later change.
 */
import type { Client, EndToEnd } from '@parley/sdk';

const KEY = 'parley.encryption';
const FEATURES = ['encryption', 'optionalEncryption'];
/** If the server does not respond in time, the app starts without encryption and restarts once support is known. */
const META_TIMEOUT_MS = 3_000;

export async function loadEncryption(): Promise<EndToEnd | undefined> {
  const isOffered = localStorage.getItem(KEY) === 'offered' || (await fetchSupport());
  if (!isOffered) return undefined;
  const { endToEnd } = await import('@parley/sdk/e2ee');
  return endToEnd();
}

/**
 * Calls `fn` once if the server supports encryption and this client was started without it. Returns a function that
 * cancels the wait.
 */
export function onceSupported({ features }: Client, fn: () => void): () => void {
  const check = (): void => {
    if (!FEATURES.some((name) => features.get()?.has(name))) return;
    end();
    localStorage.setItem(KEY, 'offered');
    fn();
  };
  const end = features.subscribe(check);
  check();
  return end;
}

async function fetchSupport(): Promise<boolean> {
  if (localStorage.getItem(KEY) !== null) return false;
  try {
    const answer = await fetch('/v1/meta', { signal: AbortSignal.timeout(META_TIMEOUT_MS) });
    const { features = [] } = (await answer.json()) as { readonly features?: readonly string[] };
    const isOffered = FEATURES.some((name) => features.includes(name));
    localStorage.setItem(KEY, isOffered ? 'offered' : 'none');
    return isOffered;
  } catch {
    return false;
  }
}
