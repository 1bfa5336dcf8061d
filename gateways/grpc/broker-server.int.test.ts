import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { RateLimiter } from '../request-rate.ts';
import { TokenAttempts } from '../token-attempts.ts';
import { BrokerServer, type BrokerServerOptions } from './broker-server.ts';

describe('broker.v1', () => {
  it('pings an idle connection so that a load balancer cannot silently drop a subscription', async () => {
    const server = new BrokerServer({
      host: '127.0.0.1',
      port: 0,
      keepaliveMs: 50,
      protoDir: join(import.meta.dirname, '../../proto'),
      // This test does not make any calls.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    } as unknown as BrokerServerOptions);
    const session = connect(`http://127.0.0.1:${await server.start()}`);
    const [payload] = (await once(session, 'ping')) as [Buffer];
    assert.equal(payload.length, 8);
    session.destroy();
    await server.stop();
  });

  it('counts invalid tokens against the caller’s address', async () => {
    let lookups = 0;
    const server = new BrokerServer({
      host: '127.0.0.1',
      port: 0,
      keepaliveMs: 30_000,
      protoDir: join(import.meta.dirname, '../../proto'),
      tokens: new TokenAttempts(
        new RateLimiter({ name: 'tokens', perMinute: () => 2 }),
        new VirtualTime(),
      ),
      getScopes: () => Promise.reject(new ParleyError('TOKEN_INVALID', `lookup ${++lookups}`)),
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- no call gets past authentication
    } as unknown as BrokerServerOptions);
    const url = `http://127.0.0.1:${await server.start()}`;
    const reasons: unknown[] = [];
    for (const method of ['Read', 'Publish', 'Subscribe']) {
      // Each connection uses a different source port.
      const session = connect(url);
      const call = session.request({
        ':method': 'POST',
        ':path': `/parley.broker.v1.BrokerService/${method}`,
        'content-type': 'application/grpc',
        authorization: `Bearer pst_${method}`,
      });
      // A gRPC frame containing an empty message.
      call.end(Buffer.alloc(5));
      const [headers] = (await once(call, 'response')) as [Record<string, string>];
      reasons.push(headers['parley-reason']);
      session.destroy();
    }
    await server.stop();
    assert.deepEqual([reasons, lookups], [['TOKEN_INVALID', 'TOKEN_INVALID', 'RATE_LIMITED'], 2]);
  });
});
