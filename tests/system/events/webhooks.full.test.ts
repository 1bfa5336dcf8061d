// @covers services/backend/webhooks cli/webhook-
// @no-rerun
/** Tests webhooks from the operator's perspective: the example receiver in the manual, the commands, and a receiver outage. */
import assert from 'node:assert/strict';
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** A generous timeout, since the machine may be shared. */
const START_MS_MAX = 180_000;

interface CommandResult {
  readonly status: number;
  readonly out: string;
  readonly output: string;
}

interface Delivery {
  readonly eventId: string;
  readonly type: string;
  readonly state: string;
}

describe('webhooks', function () {
  this.timeout(240_000);
  const server = new ServerUnderTest({ env: { PARLEY_WEBHOOK_PRIVATE: 'on' } });
  let [ana, bob] = [new RestUser('', ''), new RestUser('', '')];
  let port = 0;
  let webhook = '';
  let secret = '';
  let receiver: ChildProcess | undefined;
  let received = '';

  before(async () => {
    await server.start({}, START_MS_MAX);
    [ana, bob] = [
      await new RestUser(server.url, 'ana').signUp(),
      await new RestUser(server.url, 'bob').signUp(),
    ];
    port = await findFreePort();
  });
  after(async () => {
    receiver?.kill();
    await server.remove();
  });

  function parley(...args: readonly string[]): Promise<CommandResult> {
    const env = { ...process.env, ...server.settings };
    const command = ['tools/parley.ts', 'webhook', ...args];
    return new Promise((done) => {
      const ran = execFile(process.execPath, command, { cwd: ROOT, env }, (_, out, output) =>
        done({ status: ran.exitCode ?? -1, out, output }),
      );
    });
  }

  /** Starts the manual's example receiver with the secret that the operator was given. */
  async function receive(): Promise<void> {
    const args = ['docs/examples/webhook.mjs', secret, String(port)];
    received = '';
    receiver = spawn(process.execPath, args, { cwd: ROOT });
    for (const stream of [receiver.stdout, receiver.stderr])
      stream?.on('data', (bytes: Buffer) => (received += bytes.toString()));
    await waitFor(() => received.includes('listening at'), 'the receiver');
  }

  async function stopReceiver(): Promise<void> {
    const ended = once(receiver ?? assert.fail(), 'exit');
    receiver?.kill();
    await ended;
  }

  it('can be registered by an operator, and the manual’s example receiver accepts a signed test event', async () => {
    const url = `http://127.0.0.1:${port}/events`;
    const wrong = await parley('add', url, '--topic', 'weather');
    assert.match(wrong.output, /invalid topic \(weather\): valid topics are .*notification-events/);
    const added = await parley('add', url, '--topic', 'notification-events');
    secret = added.out.trim();
    webhook = /whk_\w{26}/.exec(added.output)?.[0] ?? '';
    assert.match(secret, /^whsec_/);
    const unreachable = await parley('test', webhook);
    assert.match(unreachable.output, /Not accepted: ECONNREFUSED/);
    assert.equal(unreachable.status, 1);
    await receive();
    const tested = await parley('test', webhook);
    assert.match(tested.output, /^Accepted: 204, after \d+ ms/);
    assert.match(received, /test/);
  });

  it('deliver a message event to the receiver', async () => {
    const { messageId } = await ana.sendText(`direct:${bob.userId}`, 'land in sight');
    await waitFor(() => received.includes(String(messageId)), 'the event');
    assert.match(received, new RegExp(`notification-events message \\{[^}]*${bob.userId}`));
  });

  it('deliver missed events once the receiver is back, using a rotated secret', async () => {
    await stopReceiver();
    const { messageId } = await ana.sendText(`direct:${bob.userId}`, 'anybody there?');
    const untaken = async (): Promise<string> =>
      (await parley('deliveries', webhook, '--untaken')).out;
    let seen = '';
    // The previous event may have failed first with a different error, if the receiver exited before sending its
    // response.
    await waitFor(async () => (seen = await untaken()).includes('ECONNREFUSED'), 'a refusal');
    assert.match(seen, /waiting, retry/);
    assert.match((await parley('list')).out, /failing since/);
    const former = secret;
    secret = (await parley('rotate', webhook)).out.trim();
    assert.notEqual(secret, former);
    await receive();
    await waitFor(() => received.includes(String(messageId)), 'the event', { timeoutMs: 60_000 });
  });

  it('resend events at the operator’s request', async () => {
    let messages: readonly Delivery[] = [];
    const isOver = async (): Promise<boolean> => {
      const { out } = await parley('deliveries', webhook, '--json');
      messages = (JSON.parse(out) as Delivery[]).filter(({ type }) => type === 'message');
      return messages.every(({ state }) => state === 'taken');
    };
    // If the receiver exits before sending its response, the event is redelivered much later.
    await waitFor(isOver, 'both are taken', { timeoutMs: 60_000 });
    assert.equal(messages.length, 2);
    await stopReceiver();
    await receive();
    const [newest] = messages;
    const one = await parley('replay', webhook, '--event', newest?.eventId ?? '');
    assert.match(one.output, /^1 event will/);
    const countNotifications = (): number =>
      received.split('notification-events message').length - 1;
    await waitFor(() => countNotifications() === 1, 'the newest event again');
    const all = await parley(
      'replay',
      webhook,
      '--since',
      new Date(Date.now() - 3.6e6).toISOString(),
    );
    assert.match(all.output, /^2 events will/);
    await waitFor(() => countNotifications() === 2, 'the other event again');
  });

  it('send nothing after they are removed', async () => {
    assert.match((await parley('remove', webhook)).output, /is removed/);
    assert.match((await parley('list')).output, /No webhooks found/);
    assert.match((await parley('test', webhook)).output, /there is no webhook with this id/);
  });
});
