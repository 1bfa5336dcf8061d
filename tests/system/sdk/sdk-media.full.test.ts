// @covers clients/sdk/src/media services/media
/**
 * Tests sending files with the SDK through a real server. Text messages should not wait for uploads, and an interrupted
 * upload should resume on the next run.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { type Client, createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import {
  memoryFiles,
  type MediaFiles,
  type MediaFilesOptions,
  mediaFiles,
} from '@parley/sdk/media';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const MIB = 1024 * 1024;

type Put = NonNullable<MediaFilesOptions['put']>;

describe('file transfers through the SDK (R060, R061, R064-R066)', () => {
  const server = new ServerUnderTest();
  const clients: Client[] = [];

  before(() => server.start());
  after(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await server.remove();
  });

  interface Person {
    readonly client: Client;
    readonly media: MediaFiles;
    /** Restarts the program and returns the same user on the same device. */
    again(put?: Put): Promise<Person>;
  }

  async function user(username: string, put?: Put): Promise<Person> {
    const auth = createAuth({ url: server.url });
    await auth.signUp({ username, password: 'correct horse battery' });
    const store = memoryStore();
    const fileStore = memoryFiles();
    const started = async (by?: Put): Promise<Person> => {
      const media = mediaFiles({ shelf: fileStore, ...(by === undefined ? {} : { put: by }) });
      const client = createClient({ url: server.url, credential: auth.credential, store, media });
      clients.push(client);
      await client.start();
      return { client, media, again: (next) => client.stop().then(() => started(next)) };
    };
    return started(put);
  }

  const live = (client: Client): Promise<boolean> =>
    waitFor(() => Promise.resolve(client.connection.get().phase === 'live'), 'a connection');

  it('deliver a text ahead of an earlier photo on a slow connection, and the photo after a restart', async () => {
    const slow: Put = (_link, _bytes, { signal }) =>
      new Promise((done) => signal.addEventListener('abort', () => done()));
    let ana = await user('ana', slow);
    const bob = await user('bob');
    await live(ana.client);
    const me = bob.client.me.get().userId;
    const conversation = ana.client.direct(me);
    const bytes = randomBytes(9 * MIB);
    const files = [{ blob: new Blob([bytes], { type: 'image/png' }), name: 'sails.png' }];
    const photo = conversation.send({}, { files });
    const text = conversation.send({ text: { body: 'look at this' } });
    assert.equal((await text.accepted).sequence, 1);
    const state = photo.state.get();
    assert.ok(state.is === 'SENDING' && state.step === 'uploading', JSON.stringify(state));
    ana = await ana.again();
    await live(ana.client);
    const place = { conversationId: conversation.id, sequence: 2 };
    await waitFor(
      () => Promise.resolve(bob.client.conversation(conversation.id).info.get().head === 2),
      'the photo',
    );
    const timeline = bob.client.conversation(conversation.id).timeline();
    await waitFor(() => Promise.resolve(timeline.get().rows.length === 2), 'both rows');
    const row = timeline.get().rows[1];
    const attachment = row?.is === 'message' ? row.content?.attachments?.[0] : undefined;
    assert.ok(attachment !== undefined);
    const file = await bob.media.open(attachment, place);
    assert.ok(Buffer.from(await file.arrayBuffer()).equals(bytes));
    timeline.close();
  });
});
