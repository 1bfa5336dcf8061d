// @requires alertmanager curl
// @covers deploy/monitoring
/** Tests incoming webhooks with real senders: Alertmanager with its default Slack template, and curl. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { call } from '../harness/users/accounts.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { createUser } from '../system/conformance/accounts.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

interface Text {
  readonly body: string;
  readonly entities?: readonly { readonly url?: string }[];
}

describe('an incoming webhook', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  let token: string;

  before(async () => {
    await server.start({}, 240_000);
    token = (await createUser(server.url, 'ana')).accessToken;
  });
  after(() => server.remove());

  /** Creates a group with a webhook. */
  async function createWebhook(): Promise<{
    url: string;
    lastText: () => Promise<Text | undefined>;
  }> {
    const post = async (path: string, body: object): Promise<Record<string, unknown>> =>
      (await call(server.url, 'POST', path, { token, body })).body;
    const group = await post('/v1/conversations', {
      requestId: randomUUID(),
      name: 'ops',
      members: [],
    });
    const path = `/v1/conversations/${String(group['conversationId'])}`;
    const hook = await post(`${path}/hooks`, { name: 'Alerts' });
    const lastText = async (): Promise<Text | undefined> => {
      const { body } = await call(server.url, 'GET', path, { token });
      const last = body['lastMessage'] as { content?: { message?: { text: Text } } } | undefined;
      return last?.content?.message?.text;
    };
    return { url: `${server.url}${String(hook['path'])}`, lastText };
  }

  it('shows the name of an Alertmanager alert unchanged, with its link', async () => {
    const { url, lastText } = await createWebhook();
    const folder = mkdtempSync(join(tmpdir(), 'parley-alertmanager-'));
    const address = `127.0.0.1:${await findFreePort()}`;
    const config = {
      route: { receiver: 'parley', group_by: ['alertname'], group_wait: '0s' },
      receivers: [{ name: 'parley', slack_configs: [{ api_url: url }] }],
    };
    // JSON is valid YAML.
    writeFileSync(join(folder, 'config.yml'), JSON.stringify(config));
    const alertmanager = spawn('prometheus-alertmanager', [
      `--config.file=${join(folder, 'config.yml')}`,
      `--storage.path=${folder}`,
      `--web.listen-address=${address}`,
      `--web.external-url=http://${address}`,
      '--cluster.listen-address=',
    ]);
    const closed = once(alertmanager, 'close');
    let log = '';
    alertmanager.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
    try {
      const labels = { alertname: 'Load > 8', instance: 'db_1|_eu_' };
      const request = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify([{ labels }]),
      };
      await waitFor(
        () =>
          fetch(`http://${address}/api/v2/alerts`, request).then(
            ({ ok }) => ok,
            () => false,
          ),
        () => `Alertmanager to accept the alert\n${log}`,
      );
      const { body, entities = [] } = await waitFor(lastText, () => `the notification\n${log}`);
      assert.equal(body, '[FIRING:1] Load > 8 (db_1|_eu_)');
      assert.deepEqual(
        entities.flatMap((entity) => entity.url ?? []),
        [`http://${address}/#/alerts?receiver=parley`],
      );
    } finally {
      alertmanager.kill();
      await closed;
      rmSync(folder, { recursive: true });
    }
  });

  it('accepts every way in which curl posts JSON', async () => {
    const { url, lastText } = await createWebhook();
    for (const [option, field] of [
      ['-d', ''],
      ['-d', 'payload='],
      ['--data-urlencode', 'payload='],
      ['--form-string', 'payload='],
    ] as const) {
      const text = `${option} ${field} C++ & Büro\n100%`;
      const { stdout } = await promisify(execFile)('curl', [
        '-sS',
        '--noproxy',
        '*',
        option,
        `${field}{"text":"${text}"}`,
        url,
      ]);
      assert.deepEqual([stdout, (await lastText())?.body], ['ok', text]);
    }
  });
});
