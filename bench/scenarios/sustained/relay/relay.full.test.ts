// @requires uws
// @covers bench/scenarios/sustained/relay
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { waitFor, waitForSuccess } from '../../../../core/testing/wait-for.ts';
import { Children } from '../children.ts';
import { startRelays } from '../holders.ts';
import { createRecordReader, RECORD } from './link.ts';

const MESSAGES = 16;

describe('a relay of the sustained benchmark', () => {
  const children = new Children('relay');
  let folder = '';
  after(async () => {
    await children.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('refuses new sockets while its gateway does not read, and keeps the open ones', async () => {
    folder = mkdtempSync(join(tmpdir(), 'parley-relay-'));
    const { urls } = await startRelays(folder, { count: 1, children, tls: {} });
    const open = async (): Promise<WebSocket> => {
      const socket = new WebSocket(urls[0] ?? assert.fail());
      await once(socket, 'open');
      return socket;
    };
    const gateway = connect(join(folder, '0.sock'));
    const client = await waitForSuccess(open);
    for (let i = 0; i < MESSAGES; i++) client.send(Buffer.alloc(256 * 1024));
    const isRefused = (): Promise<boolean> =>
      open().then(
        () => false,
        (error: unknown) => String(error).includes('response: 503'),
      );
    await waitFor(isRefused);
    let received = 0;
    gateway.on(
      'data',
      createRecordReader((_, type) => (received += Number(type === RECORD.binary))),
    );
    await waitFor(() => received === MESSAGES);
    await waitForSuccess(open);
    assert.equal(client.readyState, WebSocket.OPEN);
  });
});
