// @gate
/** Tests that the rules of polls apply to a poll that a released version stored. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { unpack } from '../../compat/unpack.ts';
import { Backend, createServiceToken } from '../server-api/backend.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('a poll from a released version', () => {
  const server = new ServerUnderTest();
  after(() => server.remove());

  it('takes only valid votes through the server-side API', async () => {
    await unpack(join(import.meta.dirname, '../../compat/e89b1c86/stopped.tar.br'), server.root);
    await server.start();
    const body = { username: 'released.di', password: 'correct horse 2026' };
    const login = await call(server.url, 'POST', '/v1/auth/login', { body });
    const { accessToken: token, userId } = login.body['tokens'] as Record<
      'accessToken' | 'userId',
      string
    >;
    const read = async <T>(path: string): Promise<T> =>
      (await call(server.url, 'GET', path, { token })).body as T;
    const { conversations } = await read<{
      conversations: { conversationId: string; name?: string }[];
    }>('/v1/conversations');
    const id = conversations.find(({ name }) => name === 'moorings')?.conversationId;
    const { messages } = await read<{ messages: { sequence: number }[] }>(
      `/v1/conversations/${id}/messages`,
    );
    const sequence = messages.find((message) =>
      JSON.stringify(message).includes('"poll"'),
    )?.sequence;
    const backend = new Backend(server.url, await createServiceToken(server, 'server,act_as'));
    const react = async (emoji: string, op = 'add'): Promise<string> => {
      const { json } = await backend.request('POST messages', {
        ...{ conversation: `parley:${id}`, sender: `parley:${userId}` },
        body: { reaction: { target: { sequence }, emoji, op } },
      });
      return json.message ?? 'accepted';
    };
    await waitFor(async () => {
      await react('3️⃣', 'remove');
      return /no option 3/.test(await react('3️⃣'));
    }, 'the feature level');
    assert.equal(await react('1️⃣'), 'accepted');
    assert.match(await react('2️⃣'), /already voted/);
  });
});
