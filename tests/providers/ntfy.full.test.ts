// @requires ntfy
// @covers services/push/providers/web-push services/push/sender platform/outbound/circuit-breaker
/** UnifiedPush through a real ntfy server, which rejects a notification if its phone has not subscribed recently. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { after, before, describe, it } from 'mocha';
import { fetchMetrics } from '../harness/metrics-page.ts';
import { queryEmbedded } from '../harness/written-rows.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { SCHEMA } from '../../services/push/push-schema.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

const CONVERSATIONS = 5;
const WAIT = { timeoutMs: 80_000, intervalMs: 250 };

describe('push through ntfy', () => {
  const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on' } });
  const ended = new AbortController();
  let ntfy: ChildProcess | undefined;
  let url = '';

  before(async () => {
    const address = `127.0.0.1:${await findFreePort()}`;
    url = `http://${address}`;
    const args = [
      '--listen-http',
      address,
      '--base-url',
      url,
      '--visitor-subscriber-rate-limiting',
    ];
    ntfy = spawn('ntfy', ['serve', ...args], { stdio: 'ignore' });
    await server.start();
    await waitFor(
      () =>
        fetch(`${url}/v1/health`).then(
          ({ ok }) => ok,
          () => false,
        ),
      'ntfy',
    );
  });
  after(() => {
    ended.abort();
    ntfy?.kill();
    return server.remove();
  });

  /** ntfy recognizes UnifiedPush topics by their prefix and length. */
  const getTopicUrl = (name: string): string => `${url}/up${name.padEnd(12, '0')}`;

  async function register(name: string): Promise<string> {
    const user = await new RestUser(server.url, name).signUp();
    const { keys } = new FakeWebPush().subscribe();
    await user.registerPush({ endpoint: `${getTopicUrl(name)}?up=1`, keys }, 'full', 'unified');
    return `direct:${user.userId}`;
  }

  /** Returns a function that counts the phone's notifications. */
  async function switchOn(name: string): Promise<() => number> {
    const { body } = await fetch(`${getTopicUrl(name)}/json`, { signal: ended.signal });
    let text = '';
    const sink = new WritableStream<Uint8Array>({
      write: (chunk) => void (text += Buffer.from(chunk).toString()),
    });
    body?.pipeTo(sink).catch(() => undefined);
    return () => text.split('"event":"message"').length - 1;
  }

  it('reaches one phone while another is off, and the other when it returns', async () => {
    const [ana, ben] = [await register('ana'), await register('ben')];
    const countAna = await switchOn('ana');
    const listRetries = (): Promise<readonly unknown[]> =>
      queryEmbedded(server.dataDir, `select log from ${SCHEMA}.deliveries where tries > 0`);
    for (let i = 1; i <= CONVERSATIONS; i++) {
      const sender = await new RestUser(server.url, `sender${i}`).signUp();
      await sender.sendText(ben, 'hello');
      await waitFor(
        async () => (await listRetries().catch(() => [])).length >= i,
        'a failure',
        WAIT,
      );
      assert.deepEqual(await fetchMetrics(server.url, ['parley_push_places_away']), [0]);
      await sender.sendText(ana, 'hello');
      await waitFor(() => countAna() === i, 'a push to the phone that is on');
    }
    const retries = await listRetries();
    assert.equal(retries.length, CONVERSATIONS);
    assert.match(JSON.stringify(retries), /unified: 507/);
    const countBen = await switchOn('ben');
    await waitFor(() => countBen() === CONVERSATIONS, 'the delayed pushes', WAIT);
  });
});
