/** A TCP listener on the loopback interface that accepts connections but never sends a complete response. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';

export interface SilentListener {
  /** `127.0.0.1:<port>`. */
  readonly address: string;
  readonly openConnections: () => number;
}

/** The listener runs until `work` finishes. `begin` can simulate the first part of a protocol. */
export async function withSilentListener(
  work: (listener: SilentListener) => Promise<void>,
  begin?: (socket: Socket) => void,
): Promise<void> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
    begin?.(socket);
    socket.resume();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    await work({ address, openConnections: () => sockets.size });
  } finally {
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}
