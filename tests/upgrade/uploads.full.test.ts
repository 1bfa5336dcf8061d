// @requires git-history
// @covers clients/sdk/src/media services/media/upload-pieces services/media/adapters
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { createClient, memoryStore } from '@parley/sdk';
import { mediaFiles, memoryFiles, type PutPart, putPart } from '@parley/sdk/media';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getReleasedTarball, installSdk } from '../compat/packed-sdk.ts';
import {
  assertDelivered,
  connectSender,
  type SdkModules,
  signUpSender,
} from '../harness/users/file-sender.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const RELEASE = '311129c1';

describe('uploads in an upgrade from 0.5.0', () => {
  const server = new ServerUnderTest();
  const bytes = randomBytes(11e6);
  let released: SdkModules;

  before(async () => {
    const app = await installSdk(getReleasedTarball(RELEASE), server.root);
    const load = (name: string): Promise<unknown> =>
      import(pathToFileURL(join(app, 'node_modules/@parley/sdk/dist', name)).href);
    released = { sdk: await load('index.js'), media: await load('media.js') } as SdkModules;
    await startVersion(server, await extractRelease(RELEASE));
  });
  after(() => server.remove());

  it('the current SDK uploads to the released server', async () => {
    const user = await signUpSender(server.url);
    const { client, send } = await connectSender(user, server.url);
    await send(bytes);
    await client.stop();
    await assertDelivered(user, server.url, bytes, released);
  });

  it('an upload that both released programs began finishes in pieces, and the released SDK opens it', async () => {
    const user = await signUpSender(server.url);
    const [store, shelf] = [memoryStore(), memoryFiles()];
    const options = { credential: async () => user, store };
    let parts = 0;
    const putFirst: PutPart = (...args) =>
      ++parts === 1 ? putPart(...args) : new Promise(() => undefined);
    const media = released.media.mediaFiles({ shelf, put: putFirst });
    const old = released.sdk.createClient({ ...options, url: server.url, media });
    await old.start();
    await waitFor(() => old.connection.get().phase === 'live', 'a connection');
    old.direct(user.userId).send({}, { files: [{ blob: new Blob([bytes]) }] });
    await waitFor(() => parts === 2, 'the second part');
    await old.stop();
    await server.stop();

    await startVersion(server, CURRENT_VERSION);
    const paths = new Set<string>();
    const put: PutPart = (link, ...rest) => {
      paths.add(new URL(link.url).pathname.split('/').slice(4).join('/'));
      // Failing whole parts keeps the upload in pieces.
      return link.url.includes('/pieces') ? putPart(link, ...rest) : Promise.reject(new Error());
    };
    const client = createClient({ ...options, url: server.url, media: mediaFiles({ shelf, put }) });
    await client.start();
    const timeline = client.direct(user.userId).timeline();
    await waitFor(
      () => timeline.get().rows.some((row) => row.is === 'message' && row.sequence !== undefined),
      'the message',
      {
        timeoutMs: 60_000,
      },
    );
    await client.stop();
    paths.delete('2');
    assert.deepEqual([...paths], ['2/pieces']);
    await assertDelivered(user, server.url, bytes, released);
  });

  it('the released SDK uploads to the current server', async () => {
    const user = await signUpSender(server.url);
    const { client, send } = await connectSender(user, server.url, { modules: released });
    await send(bytes);
    await client.stop();
    await assertDelivered(user, server.url, bytes);
  });
});
