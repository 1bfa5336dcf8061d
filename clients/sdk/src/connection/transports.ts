/** The SDK's built-in transports, by name. */
import { ClientError } from '../protocol/errors.ts';
import { connectTransport } from './connect.ts';
import { longPollTransport } from './long-poll.ts';
import type { Transport, TransportName } from './transport.ts';
import { webSocketTransport } from './websocket.ts';

const MAKERS: Readonly<Record<TransportName, () => Transport>> = {
  websocket: webSocketTransport,
  'long-poll': longPollTransport,
  connect: connectTransport,
};

const NAMES = Object.keys(MAKERS) as readonly TransportName[];

/** Defaults to all transports. Throws BAD_FIELD for an unknown name. */
export function resolveTransports(
  wanted: readonly (Transport | TransportName)[] = NAMES,
): readonly Transport[] {
  return wanted.map((each) => {
    if (typeof each !== 'string') return each;
    if (!Object.hasOwn(MAKERS, each))
      throw new ClientError('BAD_FIELD', `transports: ${each} is not one of ${NAMES.join(', ')}`);
    return MAKERS[each]();
  });
}
