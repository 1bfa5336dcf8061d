// @requires redis
// @covers platform/redis
/** Tests common Redis setups: Sentinel, restricted users, and TLS routing by server name. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer, getCACertificates, setDefaultCACertificates } from 'node:tls';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { openRedis } from '../../platform/redis/redis-connection.ts';
import { checkRedis, RedisCounts } from '../../platform/redis/redis-counts.ts';
import { createCertificate } from '../harness/peers/self-signed-certificate.ts';
import { RedisUnderTest } from './redis-under-test.ts';

const AUTH = ['-a', 'secret'];

describe('Redis setups', () => {
  const cleanups: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });

  async function start(...options: readonly string[]): Promise<RedisUnderTest> {
    const server = new RedisUnderTest(...options);
    cleanups.push(() => server.remove());
    await server.start();
    return server;
  }

  const startSentinel = ({ port }: RedisUnderTest): Promise<RedisUnderTest> =>
    start(
      ...`--sentinel monitor chat 127.0.0.1 ${port} 1 --sentinel auth-pass chat secret`.split(' '),
    );

  /** Retries on timeout, which can happen on a busy machine. */
  const check = (url: string): Promise<string> =>
    waitFor(async () => {
      const result = Object.values((await checkRedis(url)) ?? ['ok']).join('; ');
      return result.startsWith('no response') ? undefined : result;
    });

  it('the URL’s user, password and database apply to the Redis behind a Sentinel', async () => {
    const master = await start('--requirepass', 'secret');
    master.runCli(...AUTH, 'ACL', 'SETUSER', 'parley', 'on', '>other', '~*', '+@all');
    const sentinel = await startSentinel(master);
    const url = `redis://:secret@${sentinel.address}`;
    assert.equal(await check(url), 'ok');
    assert.equal(await check(`redis://parley:other@${sentinel.address}`), 'ok');
    assert.match(await check(`redis://:wrong@${sentinel.address}`), /^WRONGPASS/);
    const connection = await openRedis(`${url}/1`, () => undefined);
    await connection.eval("redis.call('SET', KEYS[1], 'v')", { keys: ['k'], arguments: [] });
    connection.destroy();
    assert.equal(master.runCli(...AUTH, '-n', '1', 'GET', 'k'), 'v\n');

    sentinel.runCli('ACL', 'SETUSER', 'default', '>secret');
    assert.equal(await check(url), 'ok');
    sentinel.runCli(...AUTH, 'ACL', 'SETUSER', 'default', 'resetpass', '>own+one');
    assert.match(await check(url), /^WRONGPASS.*sentinelPassword/);
    assert.equal(await check(`${url}/1?sentinelPassword=own+one`), 'ok');
  });

  it('a Sentinel with several masters needs the name of one', async () => {
    const [master, other] = [await start(), await start()];
    const sentinel = await startSentinel(master);
    sentinel.runCli('SENTINEL', 'MONITOR', 'shop', '127.0.0.1', String(other.port), '1');
    const url = `redis://${sentinel.address}`;
    assert.match(await check(url), /monitors (chat, shop|shop, chat).*sentinelMaster/);
    assert.equal(await check(`${url}?sentinelMaster=shop`), 'ok');
  });

  it('rate limits follow a Sentinel failover', async () => {
    const secured = ['--requirepass', 'secret', '--masterauth', 'secret'];
    const master = await start(...secured, '--repl-diskless-sync-delay', '0');
    const replica = await start(...secured, '--replicaof', '127.0.0.1', String(master.port));
    await waitFor(() => master.runCli(...AUTH, 'INFO', 'replication').includes('state=online'));
    const sentinel = await startSentinel(master);
    const urls = [`redis://:secret@${sentinel.address}`];
    const hashKey = new Uint8Array(32);
    const counts = new RedisCounts({ urls, hashKey, timers: REAL_TIMERS, log: NOOP_LOGGER });
    cleanups.push(() => counts.stop());
    await counts.start();
    const patient = { timeoutMs: 60_000 };
    await waitFor(() => counts.isUp);
    await waitFor(
      () => sentinel.runCli('SENTINEL', 'FAILOVER', 'chat') === 'OK\n',
      'a failover',
      patient,
    );
    await waitFor(
      () => replica.runCli(...AUTH, 'ROLE').startsWith('master'),
      'a promotion',
      patient,
    );
    await master.kill();
    const add = (): Promise<unknown> =>
      new Promise((done) => counts.add([{ name: 'n', count: 1, restMs: 60_000 }], done));
    await waitFor(() => counts.isUp && add(), 'a write to the new master', patient);
    assert.match(replica.runCli(...AUTH, 'KEYS', '*'), /parley:rate:\{.\}:[0-9a-f]{24}/);
  });

  it('a user without INFO works, and other problems are reported', async () => {
    const server = await start();
    server.runCli(
      'ACL',
      'SETUSER',
      'app',
      'on',
      '>secret',
      '~parley:rate:*',
      '+@all',
      '-@dangerous',
    );
    const url = `redis://app:secret@${server.address}`;
    assert.equal(await check(`${url}/1`), 'ok');
    assert.match(await check(`${url}/99`), /out of range.*database number/);
    server.runCli('ACL', 'SETUSER', 'app', '-@all');
    assert.match(await check(url), /^NOPERM.*\+@scripting/);
    server.runCli('ACL', 'SETUSER', 'app', '+@scripting', '+@read', '+@write');
    assert.equal(await check(url), 'ok');
    server.runCli('CONFIG', 'SET', 'maxmemory', '1');
    assert.match(await check(url), /^OOM.*raise maxmemory/);
    await server.kill();
    assert.match(await check(url), /connection was refused/);
  });

  it('TLS sends the server name', async () => {
    const names: string[] = [];
    const server = createServer({
      SNICallback: (name, done) => {
        names.push(name);
        done(new Error('the test needs only the name'));
      },
    });
    cleanups.push(() => server.close());
    await once(server.listen(0, 'localhost'), 'listening');
    await check(`rediss://localhost:${(server.address() as AddressInfo).port}`);
    assert.equal(names[0], 'localhost');
  });

  it('TLS sends the name that a cluster announces for each node', async () => {
    const pair = await createCertificate();
    const trusted = getCACertificates();
    setDefaultCACertificates([pair.cert]);
    cleanups.push(() => setDefaultCACertificates(trusted));
    const busPort = String(await findFreePort());
    const redis = await start('--cluster-enabled', 'yes', '--cluster-port', busPort);
    const names: unknown[] = [];
    const proxy = createServer(pair, (socket) => {
      names.push(socket.servername);
      pipeline(socket, connect(redis.port, '127.0.0.1'), socket, () => undefined);
    });
    cleanups.push(() => proxy.close());
    await once(proxy.listen(0, 'localhost'), 'listening');
    const { port } = proxy.address() as AddressInfo;
    redis.runCli('CONFIG', 'SET', 'cluster-announce-hostname', 'localhost');
    redis.runCli('CONFIG', 'SET', 'cluster-announce-port', String(port));
    redis.runCli('CONFIG', 'SET', 'cluster-preferred-endpoint-type', 'hostname');
    redis.runCli('CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await waitFor(() => redis.runCli('CLUSTER', 'INFO').includes('state:ok'));
    const cluster = await openRedis(`rediss://localhost:${port}`, () => undefined);
    cleanups.push(() => cluster.destroy());
    assert.deepEqual(await cluster.hmGet('key', ['field']), [null]);
    // The first connection detects the cluster, the second discovers its nodes, and the third goes to the node.
    assert.deepEqual(names, ['localhost', 'localhost', 'localhost']);
  });
});
