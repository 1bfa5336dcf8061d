// @covers services/team/account-summary services/team/user-data broker/conversation/threads broker/service/thread-reads
/** After a reconnect, the SDK loads only the data that changed while it was offline. The tests run in order. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { callMethod, followedThreads } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { WebUser, type WebData } from './web-user.ts';

const LOADS =
  /^(Calls\.List|Threads\.List|UserData\.List|Schedule\.List|Notifications\.GetSettings)$/;

describe('the calls after a reconnect', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  let ana: WebUser;
  let bob: WebUser;
  let data: WebData;

  const listLoads = (): string[] => [...new Set(ana.calls.filter((call) => LOADS.test(call)))];

  /** Makes a change while Ana's device is offline, and returns the loads that follow its reconnect. */
  async function changeOffline(change: () => Promise<unknown>): Promise<readonly string[]> {
    // The sync token can lag, so a reconnect may report an earlier change again.
    await waitFor(
      async () => {
        await ana.reconnect();
        return listLoads().length === 0;
      },
      () => `a reconnect without loads, instead of ${listLoads().join()}`,
    );
    ana.goOffline();
    await change();
    await ana.reconnect();
    return listLoads();
  }

  before(async () => {
    await server.start();
    [ana, bob] = [await WebUser.signUp(server.url, 'ana'), await WebUser.signUp(server.url, 'bob')];
    await Promise.all([ana.sendText(bob.userId), bob.sendText(ana.userId)]);
    [data] = await Promise.all([ana.start([bob.userId]), bob.start([ana.userId])]);
  });
  after(async () => {
    await Promise.all([ana.stop(), bob.stop()]);
    await server.remove();
  });

  it('load nothing if nothing has changed', async () => {
    assert.deepEqual(await changeOffline(() => Promise.resolve()), []);
  });

  it('load changed notification settings', async () => {
    const update = () =>
      ana.auth.askSignedIn('POST', '/v1/notification-settings', { level: 'none' });
    assert.deepEqual(await changeOffline(update), ['Notifications.GetSettings']);
    assert.equal(data.notifications.settings.get()?.level, 'none');
  });

  it('load a new record, and its deletion', async () => {
    for (const value of ['{"name":"Work"}', '']) {
      const put = () =>
        ana.auth.askSignedIn('POST', '/v1/user-data', { kind: 'folder', key: 'work', value });
      assert.deepEqual(await changeOffline(put), ['UserData.List']);
      assert.equal(data.userData.folders.get().length, value === '' ? 0 : 1);
    }
  });

  it('load the threads after another device has only unfollowed or followed one', async () => {
    const { conversationId, sequence: root } = await bob.sendText(ana.userId);
    await bob.sendText(ana.userId, root);
    const path = `/v1/conversations/${conversationId}`;
    const countThreads = (): number | undefined =>
      followedThreads(ana.client).get().threads?.length;
    await waitFor(() => countThreads() === 1);
    for (const following of [false, true]) {
      const update = () => ana.auth.askSignedIn('PATCH', `${path}/threads/${root}`, { following });
      assert.deepEqual(await changeOffline(update), ['Threads.List']);
      assert.equal(countThreads(), Number(following));
    }
  });

  it('load a call that has started, and its end', async () => {
    const { conversationId, sequence: startSequence } = await bob.sendText(ana.userId);
    const own = { conversationId, participantId: randomUUID() };
    await changeOffline(() => callMethod(bob.client, 'Calls.Join', { ...own, startSequence }));
    const [call] = data.calls.running.get();
    assert.equal(call?.ring, 'ringing');
    ana.goOffline();
    await callMethod(bob.client, 'Calls.Leave', { ...own, callId: call.callId });
    await ana.reconnect();
    assert.deepEqual(data.calls.running.get(), []);
  });

  it('load a new scheduled message', async () => {
    const item = {
      requestId: randomUUID(),
      conversationId: `direct:${bob.userId}`,
      dueTimeMs: Date.now() + 86_400_000,
      message: { text: { body: 'later' } },
    };
    const create = () => ana.auth.askSignedIn('POST', '/v1/scheduled', item);
    assert.deepEqual(await changeOffline(create), ['Schedule.List']);
  });

  it('reveal nothing about a disabled feature', async () => {
    const path = '/v1/account-summary?schedule=true&userData=true';
    const listFields = async (): Promise<string[]> =>
      Object.keys((await ana.auth.askSignedIn('GET', path)) as object);
    assert.deepEqual(await listFields(), ['hasScheduledItems', 'userDataRevision']);
    await server.stop();
    await server.start({ PARLEY_FEATURES_OFF: 'scheduling,userData' });
    assert.deepEqual(await listFields(), []);
  });
});
