// @covers services/push
/**
 * Tests notifications, bots and webhooks in a cluster. A dedicated worker node delivers them, and the gateways take
 * over if it goes down.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { SplitTraffic } from '../system/operations/split-traffic.ts';
import { SeparateNodes } from './separate-nodes.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('a dedicated notification node', () => {
  const service = new FakeWebPush();
  const nodes = new SeparateNodes({
    hasWorker: true,
    env: {
      PARLEY_SHARDS: '4',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_WEBHOOK_PRIVATE: 'on',
    },
  });
  /** The requests received at the bot and webhook URLs. */
  const received: string[] = [];
  const receiver = createServer((request, response) => {
    let body = '';
    request.on('data', (bytes: Buffer) => (body += bytes.toString()));
    request.on('end', () => {
      received.push(`${request.url} ${body}`);
      response.end();
    });
  });

  before(async () => {
    await service.start();
    await new Promise<void>((done) => receiver.listen(0, '127.0.0.1', done));
    await nodes.start();
  });
  after(async () => {
    await nodes.remove();
    await service.stop();
    receiver.close();
    receiver.closeAllConnections();
  });

  /** Runs a command on the first gateway. */
  async function parley(...words: string[]): Promise<string> {
    const env = { ...process.env, ...nodes.gateways[0]?.settings };
    return (await promisify(execFile)(process.execPath, [PARLEY, ...words], { env })).stdout.trim();
  }

  /** Sets up a bot that receives events at a URL and a webhook that receives all messages. Returns the bot's user ID. */
  async function listeners(user: RestUser): Promise<string> {
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    await parley('bot', 'add', 'echo');
    const token = await parley('bot', 'token', 'echo');
    await parley('bot', 'url', 'echo', `${url}/bot`);
    await parley('webhook', 'add', `${url}/all`, '--topic', 'message-events');
    return String((await user.request('GET', '/v1/users/me', undefined, token))['userId']);
  }

  /**
   * Waits until the given nodes report `count` accepted notifications. A notification is counted only after the push
   * service has responded.
   */
  const untilSentBy = (count: number, ...by: (ServerUnderTest | undefined)[]): Promise<boolean> =>
    waitFor(async () => {
      const each = await Promise.all(by.map((node) => sentBy(node)));
      return each.reduce((sum, sent) => sum + sent, 0) === count;
    }, `${count} notifications sent by ${by.length} nodes`);

  async function sentBy(node: ServerUnderTest | undefined): Promise<number> {
    const page = await (await fetch(`${node?.url}/metrics`)).text();
    const line = /^parley_push_answers_total\{[^}]*answer="taken"[^}]*\} (\d+)/m.exec(page);
    return Number(line?.[1] ?? 0);
  }

  it('sends all notifications, and other nodes take over within seconds when it dies', async () => {
    const [east, west] = nodes.gateways;
    assert.ok(east !== undefined && west !== undefined);
    const ana = await new RestUser(east.url, 'ana').signUp();
    const ben = await new RestUser(west.url, 'ben').signUp();
    await ben.registerPush(service.subscribe());
    const bot = await listeners(ana);
    const sendAndVerify = async (body: string): Promise<void> => {
      await ana.sendText(`direct:${ben.userId}`, body);
      await waitFor(
        () => service.taken.some(({ payload }) => payload['body'] === body),
        `a notification that says ${body}`,
      );
      await ana.sendText(`direct:${bot}`, `bot, ${body}`);
      const hasReceived = (path: string): boolean =>
        received.some((each) => each.startsWith(path) && each.includes(`bot, ${body}`));
      await waitFor(() => hasReceived('/bot') && hasReceived('/all'), `a bot that hears ${body}`);
    };
    for (const body of ['one', 'two', 'three']) await sendAndVerify(body);
    await untilSentBy(3, nodes.worker);
    await nodes.worker?.kill();
    await sendAndVerify('four');
    await untilSentBy(1, east, west);
    assert.deepEqual(service.refused, []);
  });

  it('a bot and an incoming webhook created on one gateway can post on the other until the bot is removed', async () => {
    const [east, west] = nodes.gateways;
    assert.ok(east !== undefined && west !== undefined);
    const cyd = await new RestUser(east.url, 'cyd').signUp();
    await parley('bot', 'add', 'deploys');
    const bot = new RestUser(west.url, 'deploys');
    bot.token = await parley('bot', 'token', 'deploys');
    const members = [(await bot.request('GET', '/v1/users/me'))['userId']];
    const group = { requestId: randomUUID(), name: 'Builds', members };
    const id = String((await cyd.request('POST', '/v1/conversations', group))['conversationId']);
    const hook = await cyd.request('POST', `/v1/conversations/${id}/hooks`, { name: 'CI' });
    const body = JSON.stringify({ text: 'Build 7 passed' });
    const posted = await fetch(west.url + String(hook['path']), { method: 'POST', body });
    assert.equal(await posted.text(), 'ok');
    await bot.sendText(id, 'Build 7 is out');
    const history = JSON.stringify(await cyd.request('GET', `/v1/conversations/${id}/messages`));
    assert.deepEqual(history.match(/Build 7 [a-z ]+/g)?.toSorted(), [
      'Build 7 is out',
      'Build 7 passed',
    ]);
    await parley('bot', 'remove', 'deploys');
    const isOut = async (): Promise<boolean> =>
      (await bot.sendText(id, 'still here'))['status'] === 401;
    await waitFor(isOut, 'the other gateway to refuse its token');
  });

  it('notifies about the last message of each conversation after a shard split, and repeats nothing', async () => {
    // A split needs every node, including the one that the first test killed.
    await nodes.worker?.start({}, 180_000);
    const traffic = new SplitTraffic(nodes.gateways[0]?.url ?? '', 1);
    await traffic.prepare(8);
    await traffic.reader.registerPush(service.subscribe());
    await traffic.sendDuring(() => parley('shard', 'split', '--to', '8', '--yes'));
    const listNotified = (): string[] =>
      service.taken.flatMap(
        ({ payload }) => /traffic ([\w-]+)/.exec(String(payload['body']))?.[1] ?? [],
      );
    // Messages in quick succession share a notification.
    const last = new Map(traffic.sent.map(({ group, id }) => [group, id]));
    await waitFor(
      () => [...last.values()].every((id) => listNotified().includes(id)),
      'a notification for each conversation',
      { timeoutMs: 60_000 },
    );
    assert.deepEqual(listNotified(), [...new Set(listNotified())]);
  });
});
