// @covers services/push broker/conversation/threads.ts broker/service/notice-reads.ts
/** Tests that thread replies are pushed and dismissed, through a real server and a mock push service. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on' } });
const [service, sentinels] = [new FakeWebPush(), new FakeWebPush()];

const createUser = (): Promise<RestUser> =>
  new RestUser(server.url, `u${randomUUID().slice(0, 8)}`).signUp();

/** Ana's first message has sequence 1. Ben has read it, and has a phone. */
async function createDirect() {
  const [ana, ben] = [await createUser(), await createUser()];
  const { conversationId } = await ana.sendText(`direct:${ben.userId}`, 'Meeting at 2');
  await ben.request('POST', '/v1/receipts', { read: [{ conversationId, sequence: 1 }] });
  await ben.registerPush(service.subscribe(), 'full', 'unified');
  const path = `/v1/conversations/${String(conversationId)}`;
  const message = { text: { body: 'Moved to 3' }, threadRoot: 1 };
  return {
    ana,
    ben,
    reply: () => ana.request('POST', `${path}/messages`, { body: { message } }),
    readThread: (readThrough: number) => ben.request('PATCH', `${path}/threads/1`, { readThrough }),
  };
}

async function expectPushes(...expected: string[]): Promise<void> {
  await waitFor(() => service.taken.length >= expected.length, expected.join(', '), {
    timeoutMs: 20_000,
  });
  const found = service.taken.map(
    ({ payload }) => `${String(payload['kind'])} ${String(payload['sequence'])}`,
  );
  assert.deepEqual(found, expected);
}

/** The first of these later pushes may share a round with earlier changes, but the second cannot. */
async function waitForWorker(from: RestUser): Promise<void> {
  const other = await createUser();
  await other.registerPush(sentinels.subscribe());
  for (let i = 0; i < 2; i++) {
    const count = sentinels.taken.length;
    await from.sendText(`direct:${other.userId}`, 'sentinel');
    await waitFor(() => sentinels.taken.length > count, 'a later push');
  }
}

describe('the push for a thread reply', () => {
  before(() => Promise.all([service.start(), sentinels.start(), server.start()]));
  after(async () => {
    await server.remove();
    await Promise.all([service.stop(), sentinels.stop()]);
  });
  beforeEach(() => void (service.taken.length = 0));

  it('is sent in a DM, and is dismissed only when the displayed reply is read in its thread', async () => {
    const { ana, reply, readThread } = await createDirect();
    await reply();
    await expectPushes('message 2');
    await reply();
    await expectPushes('message 2', 'message 3');
    await readThread(2);
    await waitForWorker(ana);
    await expectPushes('message 2', 'message 3');
    await readThread(3);
    await expectPushes('message 2', 'message 3', 'read 3');
  });

  it('does not dismiss a newer message when its thread is read', async () => {
    const { ana, ben, reply, readThread } = await createDirect();
    await reply();
    await expectPushes('message 2');
    await ana.sendText(`direct:${ben.userId}`, 'Bring the slides');
    await expectPushes('message 2', 'message 3');
    await readThread(2);
    await waitForWorker(ana);
    await expectPushes('message 2', 'message 3');
  });

  it('returns when the message that replaced it is read', async () => {
    const { ana, ben, reply, readThread } = await createDirect();
    await reply();
    await expectPushes('message 2');
    const { conversationId } = await ana.sendText(`direct:${ben.userId}`, 'Lunch?');
    await expectPushes('message 2', 'message 3');
    await ben.request('POST', '/v1/receipts', { read: [{ conversationId, sequence: 3 }] });
    await expectPushes('message 2', 'message 3', 'message 2');
    await readThread(2);
    await expectPushes('message 2', 'message 3', 'message 2', 'read 2');
  });

  it('is dismissed if the thread was read before the push service responded', async () => {
    const { ana, reply, readThread } = await createDirect();
    let respond = (): void => undefined;
    service.answersAfter = new Promise<void>((done) => (respond = done));
    try {
      await reply();
      await expectPushes('message 2');
      await readThread(2);
      await waitForWorker(ana);
    } finally {
      respond();
    }
    await expectPushes('message 2', 'read 2');
  });
});
