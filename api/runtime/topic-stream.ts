/** Streams a topic by reading repeatedly, with each read starting where the previous one ended. */

/** When a token is revoked, its streams are closed within this time. */
const WAIT_MS = 2_000;
/** Proxies close connections that are idle for longer than this. */
const QUIET_MS = 20_000;

interface Page {
  readonly events: readonly unknown[];
  readonly position: string;
}

export async function* streamTopic<P extends Page>(
  read: (from: { readonly after: string; readonly waitMs: number }) => Promise<P>,
  signal: AbortSignal,
): AsyncIterable<P> {
  let next = read({ after: '', waitMs: WAIT_MS });
  for (let quietMs = 0; ; ) {
    const page = await next;
    if (signal.aborted) return;
    // Fetch the next page while this one is being sent.
    next = read({ after: page.position, waitMs: WAIT_MS });
    next.catch(() => undefined);
    quietMs = page.events.length > 0 ? 0 : quietMs + WAIT_MS;
    if (quietMs > 0 && quietMs < QUIET_MS) continue;
    quietMs = 0;
    yield page;
  }
}
