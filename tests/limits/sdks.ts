/** Runs the sweeps and maximums through the current SDK and the latest released SDK. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, before, describe, it } from 'mocha';
import * as main from '@parley/sdk';
import * as auth from '@parley/sdk/auth';
import * as media from '@parley/sdk/media';
import * as node from '@parley/sdk/node';
import { getEncryptedSize } from '../../clients/sdk/dist/clients/sdk/src/media/file-cipher.js';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getReleasedTarball, installSdk } from '../compat/packed-sdk.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { assertNamesLimit, checkRows, MESSAGE_MAXIMUMS } from './maximums.ts';
import { assertSameContents, CONTENT_SIZES, createBytes, createContent } from './sized-input.ts';
import { listSizes } from './thresholds.ts';

type Sdk = typeof main & typeof auth & typeof media & typeof node;
type Transport = 'websocket' | 'long-poll' | 'connect';

const PLAINTEXT_BYTES_MAX = Math.max(...listSizes('file'));
/** The test server's limit, because the default of 2 GiB takes too long to reach. It applies to the encrypted file. */
export const FILE_BYTES_MAX: number = getEncryptedSize(PLAINTEXT_BYTES_MAX);
const WAIT = { timeoutMs: 60_000 };

export function describeSdks(getServer: () => ServerUnderTest): void {
  describe('the current SDK', () => testSdk(getServer));
  describe('the released SDK', () => testSdk(getServer, true));
}

function testSdk(getServer: () => ServerUnderTest, isReleased = false): void {
  const transports: Transport[] = ['websocket', 'long-poll', 'connect'];
  const clients: main.Client[] = [];
  let sdk: Sdk = { ...main, ...auth, ...media, ...node };

  before(async () => {
    if (!isReleased) return;
    const file = join(await installSdk(getReleasedTarball(), getServer().root), 'sdk.js');
    const entries = ['', '/auth', '/node', '/media'];
    writeFileSync(file, entries.map((entry) => `export * from '@parley/sdk${entry}';`).join('\n'));
    sdk = (await import(file)) as Sdk;
  });
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.stop())));

  async function signUp(transport: Transport) {
    const { url } = getServer();
    const account = sdk.createAuth({ url, sessions: sdk.memorySessions() });
    const { userId } = await account.signUp({
      username: randomUUID(),
      password: 'correct horse battery',
    });
    const files = sdk.mediaFiles({ shelf: sdk.memoryFiles() });
    const client = sdk.createClient({
      url,
      credential: account.credential,
      store: sdk.memoryStore(),
      transports: [transport === 'websocket' ? await sdk.nodeWebSocket() : transport],
      media: files,
    });
    clients.push(client);
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'a connection', WAIT);
    return { client, userId, files };
  }

  async function openChat(transport: Transport) {
    const [ana, bob] = await Promise.all([signUp(transport), signUp(transport)]);
    const timeline = bob.client.direct(ana.userId).timeline();
    const listReceived = () =>
      timeline.get().rows.flatMap((row) => (row.is === 'message' ? (row.content ?? []) : []));
    const receive = async (count: number) => {
      await waitFor(() => listReceived().length === count, `${count} messages`, WAIT);
      return listReceived();
    };
    return { chat: ana.client.direct(bob.userId), receive, files: bob.files };
  }

  for (const transport of transports) {
    it(`exchanges messages of every size over ${transport}`, async () => {
      const { chat, receive } = await openChat(transport);
      const bodies = CONTENT_SIZES.map(createContent);
      await Promise.all(bodies.map(({ message }) => chat.send(message).accepted));
      assertSameContents(
        (await receive(bodies.length)).map((message) => ({ message })),
        bodies,
      );
    });

    it(`sends each field at its maximum over ${transport}, and fails above it`, async () => {
      const { chat } = await openChat(transport);
      const send = async (content: object): Promise<unknown> => chat.send(content).accepted;
      await checkRows(MESSAGE_MAXIMUMS, async ([, max, build]) => {
        await send(build(max));
        await assertNamesLimit(send(build(max + 1)), max);
      });
    });
  }

  it('exchanges files on both sides of each threshold, and fails above the maximum', async () => {
    const { chat, receive, files } = await openChat('websocket');
    const send = async (bytes: Buffer) =>
      chat.send({}, { files: [{ blob: new Blob([new Uint8Array(bytes)]), name: 'a.bin' }] })
        .accepted;
    for (const [index, size] of listSizes('file').entries()) {
      const bytes = createBytes(size);
      const accepted = await send(bytes);
      const attachment = (await receive(index + 1))[index]?.attachments?.[0] ?? assert.fail();
      const blob = await files.open(attachment, accepted);
      assert.ok(bytes.equals(await blob.bytes()), `the file of ${size} bytes changed`);
    }
    const tooLarge = send(Buffer.alloc(PLAINTEXT_BYTES_MAX + 1));
    await assertNamesLimit(tooLarge, FILE_BYTES_MAX);
  });
}
