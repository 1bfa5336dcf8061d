/**
 * Loads the encryption module if the server supports encryption. The server is only queried the first time the app
 * starts, and the result is cached so that the app can start offline. The client reports any later changes.
 */
import type { Client, EndToEnd } from '@parley/sdk';

const KEY = 'parley.encryption';
const FEATURES = ['encryption', 'optionalEncryption'];
/**
 * If the server does not respond within this time, the app starts without encryption and restarts once it learns that
 * the server supports it.
 */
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
