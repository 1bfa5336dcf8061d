import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { Server, ServerCredentials, credentials } from '@grpc/grpc-js';
import { describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { NoticeSender, serveNotices } from './node-notices.ts';

describe('notices between nodes', () => {
  it('keep their connection when a slow node misses a deadline', async () => {
    let isSlow = true;
    const server = new Server();
    serveNotices(server, () => (isSlow ? new Promise(() => undefined) : Promise.resolve(true)));
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    let connections = 0;
    const listener = createServer((socket) => {
      connections++;
      injector.injectConnection(socket);
    }).listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const address = `127.0.0.1:${(listener.address() as AddressInfo).port}`;
    const sender = new NoticeSender({ 'grpc.enable_http_proxy': 0 });
    const send = (): Promise<boolean> =>
      sender.send(address, credentials.createInsecure(), { kind: 'gateway', from: 2 });
    try {
      assert.equal(await send(), false);
      isSlow = false;
      await waitFor(send, 'a notice to be accepted');
      assert.equal(connections, 1);
    } finally {
      sender.disconnect();
      listener.close();
      server.forceShutdown();
    }
  });
});
