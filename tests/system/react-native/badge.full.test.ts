// @gate
// @group conformance
import assert from 'node:assert/strict';
import { openThread } from '@parley/sdk';
import { unreadReplies } from '@parley/sdk/internal';
import type { PushPort } from '@parley/sdk/react-native';
import { describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { useSharedServer } from '../conformance/shared-server.ts';
import { usePhones } from './use-phones.ts';

describe("a React Native app's badge", () => {
  const server = useSharedServer();
  const createPhone = usePhones();

  for (const [title, options, expected] of [
    ['omits thread replies, which an app without threads cannot clear', {}, 0],
    ['includes thread replies on request', { badgeCountsReplies: true }, 1],
  ] as const)
    it(title, async () => {
      let badge: number | undefined;
      const ignore = async (): Promise<void> => undefined;
      const push = (): PushPort => ({
        register: async () => 'on',
        listen: () => () => undefined,
        dismiss: ignore,
        setBadge: async (count) => void (badge = count),
        unregister: ignore,
        setUnsentReminder: ignore,
      });
      const ana = await (await createPhone().launch({ push, ...options })).signIn(server().url);
      const bo = await (await createPhone().launch()).signIn(server().url);
      const chat = ana.session.client.direct(bo.userId);
      const { sequence } = await chat.send({ text: { body: 'Lunch?' } }).accepted;
      const replies = unreadReplies(ana.session.client);
      const stop = replies.subscribe(() => undefined);
      const boChat = bo.session.client.direct(ana.userId);
      await openThread(boChat, sequence).send({ text: { body: 'Yes' } }).accepted;
      await waitFor(() => replies.get()[0]?.count === 1, 'the unread reply');
      stop();
      assert.equal(badge, expected);
    });
});
