import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { afterEach, describe, it } from 'mocha';
import { OutageMonitor } from './outage-monitor.ts';

describe('the outage probe', () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
  });

  /** Starts a server that rejects every connection with an ErrorResponse, as PgBouncer does. Returns its address. */
  async function startPooler(message: string): Promise<string> {
    const code = message.startsWith('too many clients') ? '53300' : '08P01';
    const response = Buffer.from(`E....SFATAL\0C${code}\0M${message}\0\0`);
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
    const monitor = new OutageMonitor({ target: { url }, onChange: (one) => changes.push(one) });
    assert.equal(await monitor.canCommit(), false);
    monitor.stop();
    return changes.length > 0;
  }

  it('finds no outage if load has used up the connections', async () => {
    assert.equal(await isOutage('pgbouncer cannot connect to server'), true);
    for (const message of [
      'too many clients already',
      'no more connections allowed (max_client_conn)',
      'client connections exceeded (max_db_client_connections)',
    ])
      assert.equal(await isOutage(message), false, message);
  });

  it('finds no outage if one host has only reached its connection limit', async () => {
    const down = 'pgbouncer cannot connect to server';
    assert.equal(await isOutage(down, down), true);
    assert.equal(await isOutage(down, 'no more connections allowed (max_client_conn)'), false);
  });
});
