// @no-rerun
/** Exercises each main feature once, on one server. The features' detailed tests are full-tier files. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { createRandomBytes, MediaClient } from '../harness/users/media-client.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { BackupRunner } from './backup/backup-runner.ts';
import { GENEROUS, listFailures, runConformance } from './conformance/conformance-program.ts';
import { searchIndexed } from './search/search-indexing.ts';

/** Each feature's number in conformance/cases.md. */
const CASES = {
  directMessages: 1,
  groups: 2,
  reactions: 37,
  sync: 39,
  receipts: 43,
  encryption: 53,
  threads: 72,
  channels: 73,
  scheduledMessages: 78,
};
const TRANSPORTS = [
  'WebSocket, JSON',
  'WebSocket, protobuf',
  'long-poll',
  'Connect',
  'gRPC-Web',
  'gRPC',
  'REST',
];

describe('the main features of a server', () => {
  const server = new ServerUnderTest({ env: { ...GENEROUS, PARLEY_PUSH_PRIVATE: 'on' } });
  const push = new FakeWebPush();
  const file = createRandomBytes(300_000);
  let ana: MediaClient;
  let bob: MediaClient;
  let mediaId = '';

  before(async () => {
    await Promise.all([server.start(), push.start()]);
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
    mediaId = await ana.upload(file);
    await ana.send(`direct:${bob.userId}`, mediaId);
    await ana.requestOk(`POST /v1/conversations/direct:${bob.userId}/messages`, {
      body: { message: { text: { body: 'Low tide' } } },
    });
  });
  after(() => Promise.all([server.remove(), push.stop()]));

  async function downloadFile(): Promise<Buffer> {
    return bob.download((await bob.requestOk(`GET /v1/media/${mediaId}`))['url']);
  }

  it('conversations work on every transport', async () => {
    const cases = Object.values(CASES).map(String);
    const { report } = await runConformance(['--url', server.url, '--cases', ...cases]);
    assert.deepEqual(listFailures(report), []);
    assert.deepEqual(report.carriers, TRANSPORTS);
    assert.equal(report.counts.passed, cases.length * TRANSPORTS.length, JSON.stringify(report));
  });

  it('the recipient of a file downloads it', async () => {
    assert.ok((await downloadFile()).equals(file));
  });

  it('search finds a message for a participant, and not for a stranger', async () => {
    const countResults = async (user: MediaClient): Promise<number> => {
      const { results } = await searchIndexed([server], () =>
        user.requestOk('GET /search-messages?q=tide'),
      );
      return (results as readonly unknown[]).length;
    };
    assert.equal(await countResults(bob), 1);
    assert.equal(await countResults(await MediaClient.signUp(server, 'eve')), 0);
  });

  it('an offline user receives a push notification', async () => {
    const cleo = await new RestUser(server.url, 'cleo').signUp();
    const dora = await new RestUser(server.url, 'dora').signUp();
    await dora.registerPush(push.subscribe());
    await cleo.sendText(`direct:${dora.userId}`, 'Land ahoy');
    const { payload } = await waitFor(() => push.taken[0], 'the push');
    assert.match(String(payload['body']), /Land ahoy/);
  });

  it('the web client is served', async () => {
    const page = await (await fetch(server.url)).text();
    const [, script = ''] = /<script[^>]* src="([^"]+)"/.exec(page) ?? assert.fail(page);
    const response = await fetch(new URL(script, server.url));
    assert.match(response.headers.get('content-type') ?? '', /javascript/);
  });

  it('a backup restores messages and files after the data directory is lost', async () => {
    const backups = new BackupRunner(server);
    await backups.create();
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    const { code, output } = await backups.run(['restore', backups.place, '--keep-sessions']);
    assert.equal(code, 0, output);
    await server.start();
    const messages = await bob.requestOk(`GET /v1/conversations/direct:${ana.userId}/messages`);
    assert.match(JSON.stringify(messages), /Low tide/);
    assert.ok((await downloadFile()).equals(file));
  });
});
