/** A connection that has one conversation in focus and assembles its live previews. */
import assert from 'node:assert/strict';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';

export async function openReader(url: string, token: string, to: string, features = ['previews']) {
  const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
  await client.hello(token, { features });
  await client.request({ focus: { conversations: [to] } });
  const listTyping = () => client.frames.flatMap(({ typing }) => typing ?? []);
  const getText = () =>
    listTyping().reduce((text, { preview }) => {
      if (preview === undefined) return text;
      assert.ok(preview.offset === 0 || preview.offset === text.length);
      return text.slice(0, preview.offset) + preview.markdown;
    }, '');
  return {
    client,
    listTyping,
    getText,
    waitForText: (text: string) =>
      waitFor(() => getText() === text && listTyping().at(-1), `the preview "${text}"`),
    /** The response follows everything that the conversation's leader has pushed. */
    settle: () => client.call('Conversations.Get', { conversationId: to }),
  };
}
