import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/observe.ts';
import { OutageDetector, probeDatabase } from './outage-detector.ts';

describe('the outage probe with several pooler hosts', () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
  });

  /** Starts a server that rejects every connection with an ErrorResponse, as PgBouncer does. Returns its address. */
  async function startPooler(message: string): Promise<string> {
    const response = Buffer.from(`E....SFATAL\0C08P01\0M${message}\0\0`);
    response.writeInt32BE(response.length - 1, 1);
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      socket.once('data', () => socket.end(response));
    });
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function isOutage(...messages: string[]): Promise<boolean> {
    const hosts = await Promise.all(messages.map((message) => startPooler(message)));
    const url = `postgresql://parley:secret@${hosts.join(',')}/parley?sslmode=disable`;
    const changes: unknown[] = [];
    const detector = new OutageDetector({
      probe: () => probeDatabase({ url }),
      onChange: (startMs) => void changes.push(startMs),
      log: NOOP_LOGGER,
    });
    detector.onPollSuccess();
    await detector.onPollFailure(1);
    return changes.length > 0;
  }

  it('finds no outage if one host has only reached its connection limit', async () => {
    const down = 'pgbouncer cannot connect to server';
    assert.equal(await isOutage(down, down), true);
    assert.equal(await isOutage(down, 'no more connections allowed (max_client_conn)'), false);
  });
});
