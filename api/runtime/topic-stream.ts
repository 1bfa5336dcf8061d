/** Streams a topic by reading repeatedly, with each read starting where the previous one ended. */

/** When a token is revoked, its streams are closed within this time. */
const WAIT_MS = 2_000;
/** Proxies close connections that are idle for longer than this. */
const QUIET_MS = 20_000;

interface Page {
  readonly events: readonly unknown[];
  readonly position: string;
}

interface StreamRead {
  readonly after: string;
  readonly waitMs: number;
  /** The client has not accepted the previous page, so the call only keeps a member's share. */
  readonly isBlocked?: boolean;
}

export async function* streamTopic<P extends Page>(
  read: (from: StreamRead) => Promise<P>,
  signal: AbortSignal,
): AsyncIterable<P> {
  let next = read({ after: '', waitMs: WAIT_MS });
  for (let quietMs = 0; ;) {
    const page = await next;
    if (signal.aborted) return;
    // Fetch the next page while this one is being sent.
    next = read({ after: page.position, waitMs: WAIT_MS });
    next.catch(() => undefined);
    quietMs = page.events.length > 0 ? 0 : quietMs + WAIT_MS;
    if (quietMs > 0 && quietMs < QUIET_MS) continue;
    quietMs = 0;
    let isHolding = false;
    const holding = setInterval(() => {
      if (signal.aborted) return clearInterval(holding);
      if (isHolding) return;
      isHolding = true;
      // The next read reports a lasting error.
      const end = (): void => void (isHolding = false);
      read({ after: page.position, waitMs: 0, isBlocked: true }).then(end, end);
    }, WAIT_MS);
    try {
      yield page;
    } finally {
      clearInterval(holding);
    }
  }
}
