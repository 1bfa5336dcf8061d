/** Test helper: all transports of the live protocol on a single gateway. */
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { HttpPort } from '../http/http-port.ts';
import { HttpRouter } from '../http/http-router.ts';
import { LongPoll } from '../long-poll/long-poll.ts';
import { Sessions } from '../live/sessions/sessions.ts';
import type { SessionForwarder } from '../live/sessions/session-forwarder.ts';
import { WsTransport } from '../websocket/ws-socket.ts';
import type { Format } from '../live/wire.ts';
import { createGatewayAdmission } from './test-admission.ts';
import { ANY_PORT } from './listening-fixture.ts';
import { PollSocket } from './poll-socket.ts';
import type { ClientSocket } from './request-socket.ts';
import type { RunningGateway } from './running-gateway.ts';
import { DuplexSocket, StreamSocket } from './stream-socket.ts';

export type TransportName = 'WebSocket' | 'long-poll' | 'Stream and Submit' | 'Connect';

export interface AllTransports {
  readonly port: number;
  readonly sessions: Sessions;
  /** Returns undefined if the client should open a WebSocket to the port. */
  dial(transport: TransportName, format: Format): ClientSocket | undefined;
  stop(): Promise<void>;
}

export async function startTransports(
  running: RunningGateway,
  elsewhere?: SessionForwarder,
): Promise<AllTransports> {
  const { gateway, identity, origins, addresses } = running;
  const sessions = new Sessions({ gateway, verifier: identity, timers: REAL_TIMERS, elsewhere });
  const router = new HttpRouter({
    services: [new LongPoll(sessions, createGatewayAdmission(running))],
    pages: undefined,
    origins,
    addresses,
    clock: REAL_CLOCK,
    log: NOOP_LOGGER,
  });
  const webSockets = new WsTransport(gateway, addresses);
  const listener = new HttpPort({
    handle: (request) => router.handle(request),
    webSockets,
    idleTimeoutMs: 65_000,
  });
  const port = await listener.listen(ANY_PORT);
  return {
    port,
    sessions,
    dial: (transport, format) => {
      if (transport === 'long-poll') return new PollSocket(`http://127.0.0.1:${port}`, format);
      if (transport === 'Stream and Submit') return new StreamSocket(sessions, format);
      return transport === 'Connect' ? new DuplexSocket(sessions, format) : undefined;
    },
    stop: async () => {
      webSockets.stop();
      await listener.stop();
    },
  };
}
