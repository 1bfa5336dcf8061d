/** Test helper: all transports of the live protocol on a single gateway. */
import { SILENT } from '../../core/observe.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../services/system/real-time.ts';
import { EdgePort } from '../http/edge-port.ts';
import { HttpEdge } from '../http/http-edge.ts';
import { LongPoll } from '../long-poll/long-poll.ts';
import { Sessions } from '../sessions/sessions.ts';
import type { SessionsElsewhere } from '../sessions/sessions-elsewhere.ts';
import { WsCarrier } from '../websocket/ws-socket.ts';
import type { Format } from '../wire.ts';
import { ANY_PORT } from './listening-house.ts';
import { PollSocket } from './poll-socket.ts';
import type { ClientSocket } from './request-socket.ts';
import type { RunningGateway } from './running-gateway.ts';
import { DuplexSocket, StreamSocket } from './stream-socket.ts';

export type CarrierName = 'WebSocket' | 'long-poll' | 'Stream and Submit' | 'Connect';

export interface AllCarriers {
  readonly port: number;
  readonly sessions: Sessions;
  /** Undefined means a WebSocket to the port. */
  dial(carrier: CarrierName, format: Format): ClientSocket | undefined;
  stop(): Promise<void>;
}

export async function startCarriers(
  running: RunningGateway,
  elsewhere?: SessionsElsewhere,
): Promise<AllCarriers> {
  const { gateway, identity, origins, addresses } = running;
  const sessions = new Sessions({ gateway, verifier: identity, timers: REAL_TIMERS, elsewhere });
  const edge = new HttpEdge({
    services: [new LongPoll(sessions)],
    pages: undefined,
    origins,
    addresses,
    clock: REAL_CLOCK,
    log: SILENT,
  });
  const webSockets = new WsCarrier(gateway, addresses);
  const listener = new EdgePort({
    answer: (request) => edge.answer(request),
    webSockets,
    idleTimeoutMs: 65_000,
  });
  const port = await listener.listen(ANY_PORT);
  return {
    port,
    sessions,
    dial: (carrier, format) => {
      if (carrier === 'long-poll') return new PollSocket(`http://127.0.0.1:${port}`, format);
      if (carrier === 'Stream and Submit') return new StreamSocket(sessions, format);
      return carrier === 'Connect' ? new DuplexSocket(sessions, format) : undefined;
    },
    stop: async () => {
      webSockets.stop();
      await listener.stop();
    },
  };
}
