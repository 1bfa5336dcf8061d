/** R136: the mock returns the server's payloads in the shapes of expo-notifications' iOS and Android serializers. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import type { Client } from '../client-interface.ts';
import { watchTray } from '../internal/timeline/watch-removal.ts';
import type { Quote } from '../message-interface.ts';
import { Cell } from '../store.ts';
import { parseTarget } from './message-target.ts';
import type { NotificationsModule, TaskManagerModule } from './native-modules.ts';
import { expoPush, NativePush } from './native-push.ts';

const conversationId = 'cnv_00000000000000000000000001';
const REQUESTS = {
  apns: {
    identifier: conversationId,
    content: { data: null },
    trigger: { type: 'push', payload: { aps: {}, kind: 'message', conversationId, sequence: 7 } },
  },
  fcm: {
    identifier: `expo-notifications://foreign_notifications?tag=${conversationId}&id=0`,
    content: { data: { kind: 'message', conversationId, sequence: '7', badge: '3' } },
    trigger: { type: 'push', channelId: null },
  },
};

function createFixture(provider: 'apns' | 'fcm') {
  const response = { notification: { request: REQUESTS[provider] } };
  const state = { granted: true, isOnline: true, last: response as object | null, prompts: 0 };
  const calls: unknown[] = [];
  const listeners = new Map<string, (event: object) => void>();
  const listen = (name: string) => (listener: (event: object) => void) => {
    listeners.set(name, listener);
    return { remove: () => listeners.delete(name) };
  };
  const expo = {
    AndroidImportance: {},
    setNotificationChannelAsync: async (id: string) => calls.push(id),
    getPermissionsAsync: async () => ({ granted: state.granted, canAskAgain: true }),
    requestPermissionsAsync: async () => {
      state.prompts++;
      return { granted: state.granted };
    },
    getDevicePushTokenAsync: async () => {
      listeners.get('token')?.({ data: 'first' });
      return { data: 'first' };
    },
    addPushTokenListener: listen('token'),
    addNotificationResponseReceivedListener: listen('tap'),
    getLastNotificationResponse: () => state.last,
    clearLastNotificationResponse: () => (state.last = null),
    getPresentedNotificationsAsync: async () => [
      { request: { identifier: 'other', content: {} } },
      response.notification,
    ],
    scheduleNotificationAsync: async ({ identifier }: { identifier: string }) =>
      calls.push({ shown: identifier }),
    cancelScheduledNotificationAsync: async (id: string) => calls.push({ canceled: id }),
    registerTaskAsync: async (name: string) => calls.push({ task: name }),
    dismissNotificationAsync: async (id: string) => calls.push(id),
  } as unknown as NotificationsModule;
  const registerDevice = async (target: unknown): Promise<void> => {
    if (!state.isOnline) throw new Error('offline');
    calls.push(target);
  };
  return {
    push: new NativePush({ expo, provider, server: { registerDevice } }),
    registerDevice,
    expo,
    response,
    state,
    calls,
    listeners,
  };
}

for (const provider of ['apns', 'fcm'] as const)
  describe(`mobile push with ${provider}`, () => {
    it('removes a notification for a retraction that wakes the app, unless the notification is newer', async () => {
      const { expo, calls } = createFixture(provider);
      const tasks = new Map<string, Parameters<TaskManagerModule['defineTask']>[1]>();
      expoPush(expo, { TaskManager: { defineTask: (name, run) => void tasks.set(name, run) } });
      const [{ task = '' } = {}] = calls.splice(0) as { task?: string }[];
      const wake = (kind: string, number: number): unknown => {
        const sequence = provider === 'fcm' ? String(number) : number;
        const data = { notification: null, data: { kind, conversationId, sequence } };
        return tasks.get(task)?.({ data });
      };
      await wake('message', 7);
      await wake('read', 6);
      assert.deepEqual(calls, []);
      await wake('read', 7);
      assert.deepEqual(calls, [REQUESTS[provider].identifier]);
    });

    it('registers the preview level', async () => {
      const { expo, calls, registerDevice } = createFixture(provider);
      const client = { push: { registerDevice } } as Client;
      await expoPush(expo, { preview: 'none' })(
        client,
        provider === 'apns' ? 'ios' : 'android',
      ).register();
      const targets = calls.filter((call) => typeof call === 'object');
      assert.deepEqual(targets, [{ provider, token: 'first', preview: 'none' }]);
    });

    it('opens the message once after a cold start, and again on a later tap', () => {
      const { push, listeners, response } = createFixture(provider);
      const opened: object[] = [];
      push.listen((target) => opened.push(target))();
      push.listen((target) => opened.push(target));
      assert.deepEqual(opened, [{ conversationId, sequence: 7 }]);
      listeners.get('tap')?.(response);
      assert.equal(opened.length, 2);
    });

    it("leaves the tap on one of the app's own notifications for the app", () => {
      const { push, state } = createFixture(provider);
      state.last = { notification: { request: { content: { data: { orderId: 42 } } } } };
      push.listen(() => assert.fail('opened a conversation'));
      assert.notEqual(state.last, null);
    });

    it('removes the notice of an expired session after registering again', async () => {
      const { push, expo, calls } = createFixture(provider);
      const identifier = REQUESTS[provider].identifier.replace(conversationId, 'session_expired');
      Object.assign(expo, {
        getPresentedNotificationsAsync: async () => [{ request: { identifier } }],
      });
      await push.register();
      assert.equal(calls.at(-1), identifier);
    });

    it('registers the native token and its replacement', async () => {
      const { push, listeners, calls } = createFixture(provider);
      push.listen(() => undefined);
      assert.equal(await push.register(), 'on');
      listeners.get('token')?.({ data: 'second' });
      const channels = provider === 'fcm' ? ['parley_messages', 'parley_quiet'] : [];
      assert.deepEqual(calls, [
        ...channels,
        { provider, token: 'first' },
        { provider, token: 'second' },
      ]);
    });

    it("reports Expo Go's missing push support from register, and not from listen", async () => {
      const { push, expo } = createFixture(provider);
      const fail = (): never => assert.fail('removed from Expo Go');
      Object.assign(expo, { addPushTokenListener: fail, getDevicePushTokenAsync: fail });
      push.listen(() => undefined)();
      await assert.rejects(push.register(), /Expo Go/);
    });

    it('prompts only once, and recovers from a denial and a failed request', async () => {
      const { push, state, calls } = createFixture(provider);
      state.granted = false;
      assert.deepEqual(
        [await push.register(), await push.register(), state.prompts],
        ['denied', 'denied', 1],
      );
      Object.assign(state, { granted: true, isOnline: false });
      await assert.rejects(push.register(), /offline/);
      state.isOnline = true;
      assert.equal(await push.register(), 'on');
      assert.deepEqual(calls.at(-1), { provider, token: 'first' });
    });

    it("registers the next user only after the previous user's token is deleted", async () => {
      const { push, expo, calls } = createFixture(provider);
      let token = 'deleted';
      expo.getDevicePushTokenAsync = async () => ({ data: token });
      expo.dismissAllNotificationsAsync = async () => undefined;
      expo.unregisterForNotificationsAsync = async () => {
        await new Promise((resolve) => setTimeout(resolve, 0));
        token = 'new';
      };
      const server = { registerDevice: async () => undefined };
      void new NativePush({ expo, provider, server }).unregister();
      await push.register();
      assert.deepEqual(calls.at(-1), { provider, token: 'new' });
    });

    it('shows and removes the reminder about unsent messages', async () => {
      const { push, calls } = createFixture(provider);
      await push.setUnsentReminder(true);
      await push.setUnsentReminder(false);
      assert.deepEqual(calls, [{ shown: 'unsent' }, { canceled: 'unsent' }, 'unsent']);
    });

    it('withdraws the notification of a message that expires, but not that of a newer message', async () => {
      const { push, calls } = createFixture(provider);
      const quote = new Cell<Quote>({ sequence: 7 });
      const watched: number[] = [];
      const conversation = () => ({ quote: (sequence: number) => (watched.push(sequence), quote) });
      const stop = watchTray({ conversation } as unknown as Client, {
        list: () => push.listShown(),
        withdraw: ({ sequence }) => push.dismiss(conversationId, sequence),
        subscribe: () => () => undefined,
      });
      await push.dismiss(conversationId, 6);
      await nextTurn();
      assert.deepEqual([watched, calls], [[7], []]);
      quote.set({ sequence: 7, deleted: true, expired: true });
      await nextTurn();
      assert.deepEqual(calls, [REQUESTS[provider].identifier]);
      stop();
    });

    it("dismisses only the open conversation's notification", async () => {
      const { push, calls } = createFixture(provider);
      await push.dismiss(conversationId);
      assert.deepEqual(calls, [REQUESTS[provider].identifier]);
    });
  });

describe('a notification that Firebase displayed', () => {
  it('is removed only by a retraction that was sent after it appeared', async () => {
    const { expo, calls } = createFixture('fcm');
    const { identifier } = REQUESTS.fcm;
    const request = { identifier, content: { data: { 'android.title': 'Bo' } }, trigger: null };
    expo.getPresentedNotificationsAsync = async () => [{ request, date: 2_000 }];
    let wake: Parameters<TaskManagerModule['defineTask']>[1] | undefined;
    expoPush(expo, { TaskManager: { defineTask: (_, run) => void (wake = run) } });
    const data = { kind: 'read', conversationId, sequence: '7' };
    await wake?.({ data: { data, sentTime: 1_000 } });
    assert.equal(calls.includes(identifier), false);
    await wake?.({ data: { data, sentTime: 3_000 } });
    assert.equal(calls.at(-1), identifier);
  });
});

describe('the target of a notification', () => {
  it('is valid or absent for any payload', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        assert.equal(parseTarget(value) ?? parseTarget({ conversationId: value }), undefined);
        const sequence = parseTarget({ conversationId, sequence: value })?.sequence ?? 1;
        assert.ok(Number.isSafeInteger(sequence) && sequence > 0);
      }),
    );
  });
});
