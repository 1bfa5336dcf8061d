// @group conformance
// @covers broker/service
// @no-rerun
/** Requests many history pages at once over every transport, and checks that each reader receives the right pages. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { createUsers } from './accounts.ts';
import { ApiClient, createApiClient } from './transports.ts';
import { useSharedServer } from './shared-server.ts';

const MESSAGES = 60;
const PAGE = 50;
const ROUNDS = 25;
const AT_ONCE = 4;

/** Returns a kilobyte of text that is unique to this conversation throughout. */
function createBody(conversation: number, sequence: number): string {
  return `${conversation}/${sequence} `.repeat(150).slice(0, 1024);
}

describe('pages for many concurrent readers (R004, R100)', () => {
  const server = useSharedServer();

  it('contain the messages of their own conversation, on both ports and in both subprotocols', async () => {
    const { url } = server();
    const meta = (await (await fetch(new URL('/v1/meta', url))).json()) as { webSocketUrl: string };
    const ways = [meta.webSocketUrl, `${url.replace('http', 'ws')}/v1/ws`].flatMap((to) =>
      (['json', 'proto'] as const).map((format) => ({ to, format })),
    );
    const users = await createUsers(url, 2 * ways.length);
    const readers = await Promise.all(
      ways.map(async ({ to, format }, i) => {
        const [writer, reader] = users.slice(2 * i, 2 * i + 2);
        assert.ok(writer !== undefined && reader !== undefined);
        const author = await createApiClient(url, writer, 'rest');
        let conversationId = '';
        for (let n = 1; n <= MESSAGES; n++)
          ({ conversationId } = await author.sendText(`direct:${reader.userId}`, createBody(i, n)));
        const socket = await new TestClient({ url: to, format }).waitForOpen();
        await socket.hello(reader.accessToken, {});
        const by = new ApiClient(url, reader, format, socket);
        return { by, author, conversationId, i, socket };
      }),
    );
    const read = async ({ by, author, conversationId, i }: (typeof readers)[number]) => {
      for (let round = 0; round < ROUNDS; round++) {
        const befores = Array.from(
          { length: AT_ONCE },
          (_, k) => PAGE + 1 + ((round + 3 * k) % 10),
        );
        const pages = await Promise.all([
          ...befores.map((before) => by.callOk('Messages.List', { conversationId, before })),
          // Pushed rows share buffers with responses.
          author.sendText(conversationId, 'meanwhile'),
        ]);
        for (const [k, before] of befores.entries()) {
          const page = pages[k];
          assert.ok(page !== undefined && 'messages' in page);
          assert.deepEqual(
            page.messages.map(({ content }) => content?.message?.text?.body),
            Array.from({ length: PAGE }, (_, n) => createBody(i, before - PAGE + n)),
          );
        }
      }
    };
    await Promise.all(readers.map(read));
    for (const { socket } of readers) socket.close();
  });

  it('all arrive when a client requests forty pages of the largest messages at once and then pauses reading', async () => {
    const { url } = server();
    const meta = (await (await fetch(new URL('/v1/meta', url))).json()) as { webSocketUrl: string };
    const [writer, reader] = await createUsers(url, 2);
    assert.ok(writer !== undefined && reader !== undefined);
    const author = await createApiClient(url, writer, 'rest');
    let conversationId = '';
    for (let n = 0; n < MESSAGES; n++)
      ({ conversationId } = await author.sendText(`direct:${reader.userId}`, '語'.repeat(8000)));
    for (const to of [meta.webSocketUrl, `${url.replace('http', 'ws')}/v1/ws`])
      for (const format of ['json', 'proto'] as const) {
        const socket = await new TestClient({ url: to, format }).waitForOpen();
        await socket.hello(reader.accessToken, {});
        const by = new ApiClient(url, reader, format, socket);
        const pages = Array.from({ length: 40 }, () =>
          by.callOk('Messages.List', { conversationId, limit: 200 }),
        );
        socket.socket.pause();
        // Allow time for all pages to be read and queued.
        for (let n = 0; n < 5; n++) await author.sendText(`direct:${writer.userId}`, 'meanwhile');
        await deliberatePause(500, 'how long the client does not read');
        socket.socket.resume();
        const outcome = await Promise.race([Promise.all(pages), socket.ended]);
        assert.ok(!('code' in outcome), `closed: ${JSON.stringify(outcome)}`);
        for (const { messages, cut } of outcome) {
          assert.ok(cut && messages.length > 0);
          const [first] = messages;
          const found = messages.map(({ sequence }) => sequence);
          assert.deepEqual(
            found,
            Array.from(
              { length: MESSAGES + 1 - (first?.sequence ?? 0) },
              (_, i) => (first?.sequence ?? 0) + i,
            ),
          );
        }
        socket.close();
      }
  });

  it('are complete for the largest messages in the plain API, which cannot signal truncation', async () => {
    const { url } = server();
    const [writer, reader] = await createUsers(url, 2);
    assert.ok(writer !== undefined && reader !== undefined);
    const author = await createApiClient(url, writer, 'rest');
    for (let n = 1; n <= MESSAGES; n++)
      await author.sendText(`direct:${reader.userId}`, `${n}/${'語'.repeat(7000)}`);
    const authorization = `Bearer ${reader.accessToken}`;
    const fetchPage = async (path: string): Promise<number[]> => {
      const answer = await fetch(new URL(path, url), { headers: { authorization } });
      const { messages } = (await answer.json()) as { messages: { content: string }[] };
      return messages.map(({ content }) => Number.parseInt(content, 10));
    };
    const all = Array.from({ length: MESSAGES }, (_, i) => i + 1);
    const history = `/get-chat-history?user_id=${writer.userId}`;
    assert.deepEqual(await fetchPage(`${history}&limit=200`), all);
    assert.deepEqual(await fetchPage(`${history}&limit=30&before=51`), all.slice(20, 50));
    assert.deepEqual(await fetchPage(`${history}&limit=200&filter=unread`), all);
    assert.deepEqual(await fetchPage('/get-messages?limit=200'), all);
  });
});
