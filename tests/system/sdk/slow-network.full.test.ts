// @covers clients/sdk/src/connection gateways/live/connection
/** The SDK must distinguish a vanished host from a slow network. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type Client, createClient, memoryStore, webSocketTransport } from '@parley/sdk';
import { mediaFiles } from '@parley/sdk/media';
import { after, before, describe, it } from 'mocha';
import WebSocket from 'ws';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { SlowNetwork } from '../../harness/peers/slow-network.ts';

const TRANSPORTS = ['websocket', 'connect', 'long-poll'] as const;
/** 24 kB. */
const LONG_TEXT = '語'.repeat(8000);
const WAIT = { timeoutMs: 60_000 };

describe('the SDK on a bad network', () => {
  const server = new ServerUnderTest({ env: { PARLEY_RATE_LIMITS: 'off' } });
  const opened: (Client | SlowNetwork)[] = [];
  before(() => server.start());
  after(async () => {
    for (const each of opened) await each.stop();
    await server.remove();
  });

  async function connect(transport: (typeof TRANSPORTS)[number], longMessages = 0) {
    const user = await new RestUser(server.url, `u${randomBytes(4).toString('hex')}`).signUp();
    const notes = `direct:${user.userId}`;
    for (let i = 0; i < longMessages; i++) await user.sendText(notes, LONG_TEXT);
    const { conversationId } = await user.sendText(notes, 'last');
    const network = await new SlowNetwork().start(server.url);
    const client = createClient({
      url: network.url,
      credential: async () => user,
      store: memoryStore(),
      media: mediaFiles(),
      // Like a browser, `ws` opens a new connection. Node's own WebSocket can take one from the pool of `fetch`.
      transports: [transport === 'websocket' ? webSocketTransport(WebSocket) : transport],
    });
    opened.push(client, network);
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'a connection', WAIT);
    const drops: string[] = [];
    client.connection.subscribe(() => {
      const { phase, reason = '' } = client.connection.get();
      if (phase === 'offline') drops.push(reason);
    });
    return { network, drops, chat: client.conversation(String(conversationId)) };
  }

  it('leaves a vanished host, and delivers the message on a new WebSocket', async () => {
    const { network, drops, chat } = await connect('websocket');
    network.vanish();
    const startMs = performance.now();
    await chat.send({ text: { body: 'Hello?' } }).accepted;
    process.stdout.write(
      `NOTE A send to a vanished host took ${Math.round(performance.now() - startMs)} ms\n`,
    );
    assert.deepEqual(drops, ['PING_TIMEOUT']);
  });

  it('stays connected when the network slows to 160 kbit/s and 400 ms', async () => {
    const runs = TRANSPORTS.flatMap((transport) =>
      ['history', 'sends', 'upload'].map(async (load) => {
        const { network, drops, chat } = await connect(transport, load === 'history' ? 10 : 0);
        Object.assign(network, { bytesPerMs: 20, roundTripMs: 400 });
        const send = (body: string): Promise<unknown> => chat.send({ text: { body } }).accepted;
        if (load === 'history') {
          const timeline = chat.timeline();
          await waitFor(() => timeline.get().rows.length > 10 || drops.length > 0, transport, WAIT);
        } else if (load === 'sends')
          await Promise.all(Array.from({ length: 5 }, () => send(LONG_TEXT)));
        else {
          const files = [{ blob: new Blob([randomBytes(200_000)]), name: 'photo.bin' }];
          const upload = chat.send({}, { files }).accepted;
          for (let i = 0; i < 4; i++) await send('Sending a photo');
          await upload;
        }
        return drops.map((reason) => `${transport}, ${load}: ${reason}`);
      }),
    );
    assert.deepEqual((await Promise.all(runs)).flat(), []);
  });
});
