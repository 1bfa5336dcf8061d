/** The long-polling transport. The server holds each request open until it has frames to return. */
import type { ClientFrame, ServerFrame } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { fetchGateways } from './gateways.ts';
import { type Fetch, HttpConnection } from './http-connection.ts';
import type { Transport } from './transport.ts';

const OPEN_MS_MAX = 10_000;
/** This is shorter than the idle timeout, so that a quiet connection is not mistaken for a dead one. */
const WAIT_MS = 25_000;
/** The extra time allowed for a response, on top of the wait time. */
const LATE_MS = 8_000;
/** The maximum number of consecutive failed polls. Retrying is safe because the server retains unacknowledged frames. */
const FAILURES_MAX = 2;

interface PollResponse {
  readonly frames?: readonly ServerFrame[];
  readonly last?: number;
}

/** `fetch` defaults to the platform's implementation. */
export function longPollTransport(fetch?: Fetch): Transport {
  return {
    name: 'long-poll',
    open: (url, events) => new LongPollConnection({ url, events, fetch }),
    gateways: fetchGateways,
  };
}

class LongPollConnection extends HttpConnection {
  protected readonly submitPath = '/v1/session:submit';

  protected async follow(hello: ClientFrame): Promise<never> {
    const ready = await this.post<ServerFrame>(
      '/v1/session:open',
      JSON.stringify(hello),
      OPEN_MS_MAX,
    );
    this.receive([ready]);
    let after = 0;
    let failures = 0;
    for (;;) {
      // A proxy may have a shorter timeout than the server.
      const waitMs = WAIT_MS / 2 ** failures;
      const request = JSON.stringify({ connectionId: this.connectionId, after, waitMs });
      try {
        const answer = await this.post<PollResponse>('/v1/session:poll', request, waitMs + LATE_MS);
        if (answer.last !== undefined && answer.last > after) failures = 0;
        after = answer.last ?? after;
        this.receive(answer.frames ?? []);
      } catch (error) {
        const isLost = error instanceof ClientError && error.reason === 'BACKEND_UNAVAILABLE';
        if (!isLost || this.isDone || ++failures > FAILURES_MAX) throw error;
      }
    }
  }
}
