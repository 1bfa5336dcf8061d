/**
 * Loads the encryption module if the server supports encryption. The server is only queried the first time the app
 * starts, and the result is cached so that the app can start offline. The client reports any later changes.
 */
import type { Client, EndToEnd } from '@parley/sdk';
import { type LazyEndToEnd, lazyEndToEnd } from '@parley/sdk/lazy-e2ee';

/** With `optional`, the chat appears before the module loads. With `offered`, the chat waits for it. */
type Mode = 'none' | 'optional' | 'offered';

const KEY = 'parley.encryption';
/**
 * If the server does not respond within this time, the app starts without encryption and restarts once it learns that
 * the server supports it.
 */
const META_TIMEOUT_MS = 3_000;
const RETRY_MS = 2_000;

export async function loadEncryption(): Promise<EndToEnd | LazyEndToEnd | undefined> {
  const mode = localStorage.getItem(KEY) ?? (await fetchMode());
  if (mode !== undefined) localStorage.setItem(KEY, mode);
  if (mode === 'optional') return lazyEndToEnd(() => importEncryption().catch(retryImport));
  return mode === 'offered' ? importEncryption() : undefined;
}

/**
 * Call this once the chat is open. It finishes a lazy load when that is needed, and calls `restart` if the client lacks
 * encryption although the server supports it. Returns a function that stops watching.
 */
export function watchEncryption(
  client: Client,
  endToEnd: EndToEnd | LazyEndToEnd | undefined,
  restart: () => void,
): () => void {
  const check = (): void => {
    const { phase } = client.connection.get();
    const mode = client.encrypted?.inUse.get() ? 'offered' : toMode(client.features.get());
    if (endToEnd && 'load' in endToEnd) {
      // After an offline start, only the encryption code can determine the device's phase.
      const isUnknown = phase === 'offline' && endToEnd.state.get().phase === 'starting';
      if (mode === 'offered' || isUnknown) void endToEnd.load();
      else if (phase === 'live') setTimeout(() => void endToEnd.loadIfNeeded());
    }
    if (mode === 'offered' || (mode === 'optional' && !endToEnd)) localStorage.setItem(KEY, mode);
    if (endToEnd || mode === 'none') return;
    stop();
    restart();
  };
  const stops = [client.connection, client.features, client.encrypted?.inUse].map((store) =>
    store?.subscribe(check),
  );
  const stop = (): void => {
    for (const each of stops) each?.();
  };
  check();
  return stop;
}

async function importEncryption(): Promise<EndToEnd> {
  const { endToEnd } = await import('@parley/sdk/e2ee');
  return endToEnd({ replaceUnusedKeys: true });
}

/** Some browsers remember a failed import, and an upgraded server no longer has the file. Only a reload fixes either. */
async function retryImport(): Promise<EndToEnd> {
  while ((await fetchMode()) === undefined)
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  return importEncryption().catch(() => {
    // The next start reports a failure instead of reloading again.
    localStorage.setItem(KEY, 'offered');
    return new Promise<never>(() => location.reload());
  });
}

async function fetchMode(): Promise<Mode | undefined> {
  try {
    const answer = await fetch('/v1/meta', { signal: AbortSignal.timeout(META_TIMEOUT_MS) });
    const { features } = (await answer.json()) as { readonly features?: readonly string[] };
    return answer.ok ? toMode(new Set(features)) : undefined;
  } catch {
    return undefined;
  }
}

function toMode(features: ReadonlySet<string> | undefined): Mode {
  if (features?.has('encryption')) return 'offered';
  return features?.has('optionalEncryption') ? 'optional' : 'none';
}
