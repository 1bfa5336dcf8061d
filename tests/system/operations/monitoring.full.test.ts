// @covers server/monitoring deploy/monitoring
/** Tests how operators monitor service quality (R220–R225), using `/metrics` and running `parley trace` on a delayed message. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient, memoryStore, type MessageRef } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));
const PASSWORD = 'correct horse battery';
const OFFLINE_MS = 6000;
/** After failing to reach a server for a few seconds, a client may wait up to 30 seconds before retrying. */
const BACK_MS = 60_000;
const run = promisify(execFile);

interface TestUser {
  readonly client: Client;
  readonly id: string;
}

describe('monitoring', () => {
  const server = new ServerUnderTest();
  const running: Client[] = [];

  before(() => server.start());
  after(async () => {
    await Promise.all(running.map((client) => client.stop()));
    await server.remove();
  });

  async function user(username: string): Promise<TestUser> {
    const auth = createAuth({ url: server.url });
    const { userId: id } = await auth.signUp({ username, password: PASSWORD, displayName: 'X' });
    const client = createClient({
      url: server.url,
      credential: auth.credential,
      store: memoryStore(),
      transports: [await nodeWebSocket()],
    });
    running.push(client);
    await client.start();
    await live(client);
    return { client, id };
  }

  const live = (client: Client): Promise<boolean> =>
    waitFor(async () => client.connection.get().phase === 'live', 'a connection', {
      timeoutMs: BACK_MS,
    });

  async function traced(message: string, ...more: readonly string[]): Promise<string> {
    const env = { ...process.env, ...server.settings };
    const args = [PARLEY, 'trace', message, ...more];
    const { stdout, stderr } = await run(process.execPath, args, { env });
    return stdout + stderr;
  }

  async function metric(line: string): Promise<number> {
    const page = await (await fetch(`${server.url}/metrics`)).text();
    const found = page.split('\n').find((one) => one.startsWith(`${line} `));
    assert.ok(found !== undefined, `${line} is missing`);
    return Number(found.slice(line.length));
  }

  it('traces a message that was queued on its device from there to its readers', async () => {
    const [ana, ben] = [await user('ana'), await user('ben')];
    const direct = ana.client.direct(ben.id);
    const place = async (ref: MessageRef): Promise<string> =>
      `${direct.id}/${(await ref.accepted).sequence}`;
    const first = direct.send({ text: { body: 'Sails up?' } });
    await waitFor(async () => first.state.get().is === 'DELIVERED', 'its delivery');
    const quick = await traced(await place(first));
    for (const hop of [
      /from ana \(dev_\w+\)/,
      /written/,
      /received by a gateway +node 1/,
      /appended to the log/,
      /committed and acknowledged +node 1/,
      /reached recipient’s gateway +node 1, for \d connections?/,
      /delivered to 1 of 1, read by 0\nben: delivered\n.* delivered to a device +node 1, dev_\w+/,
    ])
      assert.match(quick, hop);
    assert.doesNotMatch(quick, /Sails|offline|not connected/);

    await server.stop();
    const late = direct.send({ text: { body: 'Sails down?' } });
    await deliberatePause(OFFLINE_MS, 'the length of the outage');
    await server.start();
    await Promise.all([live(ana.client), live(ben.client)]);
    await waitFor(async () => late.state.get().is === 'DELIVERED', 'its delivery');
    const slow = await traced(await place(late), '--user', 'ben');
    assert.match(slow, /written +the device was offline, or was still uploading a file/);
    assert.match(slow, /\+\d+\.\d s +received by a gateway/);
    const [, messageId = ''] = /^message (msg_\w+)/.exec(quick) ?? [];
    const restarted = await traced(messageId);
    assert.match(restarted, /Unknown: activity on node 1: it has no records before/);
    const deliveries = /^.* delivered to a device/gm;
    assert.deepEqual(restarted.match(deliveries), quick.match(deliveries));
    const outageS = await metric('parley_gateway_outage_seconds_total');
    assert.ok(outageS > OFFLINE_MS / 1000 && outageS < 120, `${outageS} s`);
    // The delivery metrics need a live push, and the previous message may have been sent before Ben reconnected.
    const pushed = direct.send({ text: { body: 'both online' } });
    await waitFor(async () => pushed.state.get().is === 'DELIVERED', 'a live delivery');
  });

  it('reports user-facing service quality in metrics', async () => {
    const delivery = 'parley_gateway_delivery_seconds_count';
    const [log, gateway] = [`${delivery}{to="log"}`, `${delivery}{to="gateway"}`];
    assert.ok((await metric(log)) >= 1);
    assert.ok((await metric(gateway)) >= 1);
    assert.ok((await metric('parley_gateway_sync_seconds_count')) >= 2);
    assert.ok((await metric('parley_gateway_connected_seconds_total')) > 0);
    assert.equal(await metric('parley_users_active_day'), 2);
    assert.equal(await metric('parley_gateway_lost_messages_total'), 0);
    await fetch(`${server.url}/v1/users/me`);
    assert.ok((await metric('parley_gateway_refusals_total{reason="TOKEN_INVALID"}')) >= 1);
  });

  it('exports only metrics that the reference lists, with the same type and labels', async () => {
    const reference = readFileSync(
      new URL('../../../docs/reference/metrics.md', import.meta.url),
      'utf8',
    );
    const page = await (await fetch(`${server.url}/metrics`)).text();
    const types = [...page.matchAll(/^# TYPE (parley_(?!process_)\w+) (\w+)$/gm)];
    assert.ok(types.length > 50, `only ${types.length} metrics`);
    for (const [, name = '', type = ''] of types) {
      const [, sample = ''] = new RegExp(`^${name}(?:_count)?(\\{.*\\})? `, 'm').exec(page) ?? [];
      const labels = [...sample.matchAll(/(\w+)="/g)].map(([, label = '']) => `\`${label}\``);
      const row = `| \`${name}\` | ${type} | ${labels.join(', ')} |`;
      assert.ok(reference.includes(row), row);
    }
  });
});
