// @requires redis openssl
// @covers platform/redis
/** Tests a cluster whose nodes share rate limits through Redis over TLS, including what the operator sees. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { createUsers } from '../harness/users/accounts.ts';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RedisUnderTest } from './redis-under-test.ts';

const QUOTA = 100;

describe('three nodes with one Redis', () => {
  const directory = mkdtempSync(join(tmpdir(), 'parley-redis-tls-'));
  const [certificate, key] = [join(directory, 'tls.crt'), join(directory, 'tls.key')];
  const redis = new RedisUnderTest(
    ...['--tls-cert-file', certificate, '--tls-key-file', key, '--tls-ca-cert-file', certificate],
    ...['--tls-auth-clients', 'no', '--requirepass', 'secret'],
  );
  let cluster: ClusterProcess;

  before(async () => {
    const named = [
      '-subj',
      '/CN=localhost',
      '-addext',
      'subjectAltName=DNS:localhost,IP:127.0.0.1',
    ];
    const made = ['-days', '2', '-keyout', key, '-out', certificate];
    execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...named, ...made], {
      stdio: 'ignore',
    });
    const port = await redis.startTls();
    cluster = await ClusterProcess.start({
      PARLEY_REDIS_URL: `rediss://:secret@127.0.0.1:${port}`,
      PARLEY_REQUEST_RATE: String(QUOTA),
      NODE_EXTRA_CA_CERTS: certificate,
    });
  });
  after(async () => {
    await cluster.remove();
    await redis.remove();
    rmSync(directory, { recursive: true });
  });

  const readiness = async (): Promise<string> => {
    const answers = cluster.nodes.map(({ url }) => fetch(`${url}/readyz`));
    const texts = await Promise.all(answers.map(async (answer) => (await answer).text()));
    return texts.join('');
  };

  it('reject a user over the limit who sends each request to a different node (case 57)', async () => {
    await waitFor(async () => (await readiness()) === 'ready\n'.repeat(3));
    const [user] = await createUsers(cluster.url, 'fast', 1);
    const headers = { authorization: `Bearer ${user?.accessToken}` };
    let granted = 0;
    for (let i = 0; i < 3 * QUOTA; i++) {
      const { status } = await fetch(`${cluster.nodes[i % 3]?.url}/v1/users/me`, { headers });
      assert.ok(status === 200 || status === 429, `${status}`);
      // Wait for Redis here. The nodes do not, so they would each count locally if Redis were starved of CPU.
      if (status === 200 && ++granted % 3 === 0) redis.runCli('PING');
    }
    assert.ok(granted >= QUOTA && granted <= QUOTA * 1.2, `${granted}`);
  });

  it('keep serving without Redis and warn that each node counts separately, until Redis is back', async () => {
    await redis.kill();
    await waitFor(async () => /^(ready\nRedis is unavailable.*\n){3}$/.test(await readiness()));
    await redis.start();
    await waitFor(async () => (await readiness()) === 'ready\n'.repeat(3));
  });
});
