import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { mock } from 'node:test';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Database } from './database.ts';
import { FailoverPool } from './failover-pool.ts';
import { OutageMonitor } from './outage-monitor.ts';

describe('the outage probe', () => {
  const servers: Server[] = [];
  afterEach(() => {
    mock.restoreAll();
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

  it('tries a returning server once before the other pools may read from it', async () => {
    const url = `postgresql://parley:secret@${await startPooler('unused')}/parley`;
    const down = new ParleyError('BACKEND_UNAVAILABLE', 'no response in time');
    const allowedReads: (boolean | undefined)[] = [];
    mock.method(Database.prototype, 'query', function (this: Database) {
      allowedReads.push(this.pool.server.outage?.allowsReads);
      return Promise.reject(down);
    });
    // The server never commits. It responds, misses one check, and responds again.
    mock
      .method(FailoverPool.prototype, 'checkServer', () => Promise.resolve())
      .mock.mockImplementationOnce(() => Promise.reject(down), 1);
    const monitor = new OutageMonitor({ target: { url }, onChange: () => undefined });
    await waitFor(() => allowedReads.length >= 5).finally(() => monitor.stop());
    assert.deepEqual(allowedReads.slice(0, 5), [undefined, true, false, false, true]);
  });

  it('finds no outage if one host has only reached its connection limit', async () => {
    const down = 'pgbouncer cannot connect to server';
    assert.equal(await isOutage(down, down), true);
    assert.equal(await isOutage(down, 'no more connections allowed (max_client_conn)'), false);
  });
});
