// @no-rerun
// @covers gateways/long-poll gateways/connect clients/sdk/src/connection
/** Tests the SDK on a network that keeps changing which transports it allows (S15, case 26). */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { type RequestTransport, FaultyProxy } from '../../harness/peers/faulty-proxy.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

/** Keep rounds small, because a timeline holds at most 200 rows. */
const ROUND = 24;

describe('SDK on a changing network', () => {
  const server = new ServerUnderTest();
  const proxy = new FaultyProxy(() => server.url);
  const running: Client[] = [];

  before(() => Promise.all([server.start(), proxy.start()]));
  after(async () => {
    await Promise.all(running.map((client) => client.stop()));
    await proxy.stop();
    await server.remove();
  });

  async function user(username: string): Promise<{ client: Client; id: string }> {
    const auth = createAuth({ url: proxy.url });
    const { userId } = await auth.signUp({ username, password: 'correct horse battery' });
    const client = createClient({ url: proxy.url, credential: auth.credential });
    running.push(client);
    await client.start();
    return { client, id: userId };
  }

  it('falls back from WebSocket to long-polling to Connect and delivers each message once, in order', async () => {
    const [ana, bo] = [await user('ana.ruiz'), await user('bo.lind')];
    const users = [ana, bo];
    const chats = [ana.client.direct(bo.id), bo.client.direct(ana.id)] as const;
    const seen = chats.map((chat) => {
      const timeline = chat.timeline();
      return (): string[] =>
        timeline
          .get()
          .rows.flatMap((row) => (row.is === 'message' ? (row.content?.text?.body ?? '') : []));
    });
    const transports: readonly (RequestTransport | undefined)[] = [
      undefined,
      'long-poll',
      'connect',
    ];
    const sentTexts: string[][] = [[], []];
    for (const wanted of transports) {
      const isOn = (): boolean =>
        users.every(({ client }) => {
          const { phase, transport } = client.connection.get();
          return phase === 'live' && transport === (wanted ?? 'websocket');
        });
      // The last message is still in flight when the network changes.
      if (wanted !== undefined) {
        proxy.allowTransports([wanted]);
        proxy.disconnect();
        proxy.clearFaults();
      }
      const refs = chats.flatMap((chat, who) =>
        Array.from({ length: ROUND }, (_, i) => {
          const body = `${who} ${wanted} ${i}`;
          sentTexts[who]?.push(body);
          return chat.send({ text: { body } });
        }),
      );
      await waitFor(isOn, `live by ${wanted}`);
      await refs[ROUND / 2]?.accepted;
    }
    const count = 2 * ROUND * transports.length;
    await waitFor(() => seen.every((texts) => texts().length === count), `all ${count} messages`);
    const [anas = [], bos = []] = seen.map((texts) => texts());
    assert.deepEqual(anas, bos);
    for (const [who, texts] of sentTexts.entries())
      assert.deepEqual(
        anas.filter((text) => text.startsWith(`${who} `)),
        texts,
      );
  });
});
