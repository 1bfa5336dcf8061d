/** An SDK client that sends files to its own notes, and downloads them again. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as ownSdk from '@parley/sdk';
import * as ownMedia from '@parley/sdk/media';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { RestUser } from './rest-user.ts';

export interface SdkModules {
  readonly sdk: Pick<typeof ownSdk, 'createClient' | 'memoryStore'>;
  readonly media: Pick<typeof ownMedia, 'mediaFiles'>;
}

interface FileSenderOptions extends ownMedia.MediaFilesOptions {
  /** Default: this checkout's SDK. */
  readonly modules?: SdkModules;
}

export interface FileSender {
  readonly client: ownSdk.Client;
  /** Resolves once the message is accepted. */
  send(bytes: Uint8Array<ArrayBuffer>): Promise<unknown>;
}

export function signUpSender(url: string): Promise<RestUser> {
  return new RestUser(url, `u${randomBytes(6).toString('hex')}`).signUp();
}

/** `url` can be a proxy in front of the user's server. */
export async function connectSender(
  user: RestUser,
  url: string,
  { modules = { sdk: ownSdk, media: ownMedia }, ...options }: FileSenderOptions = {},
): Promise<FileSender> {
  const client = modules.sdk.createClient({
    url,
    credential: async () => user,
    store: modules.sdk.memoryStore(),
    media: modules.media.mediaFiles(options),
  });
  await client.start();
  await waitFor(() => client.connection.get().phase === 'live', 'a connection');
  const notes = client.direct(user.userId);
  const send = (bytes: Uint8Array<ArrayBuffer>): Promise<unknown> =>
    notes.send({}, { files: [{ blob: new Blob([bytes]), name: 'file.bin' }] }).accepted;
  return { client, send };
}

/** Downloads the user's latest file with a new client, and returns its attachment. */
export async function assertDelivered(
  user: RestUser,
  url: string,
  bytes: Uint8Array,
  modules?: SdkModules,
): Promise<ownSdk.Attachment> {
  const { sdk, media } = modules ?? { sdk: ownSdk, media: ownMedia };
  const files = media.mediaFiles();
  const credential = async (): Promise<RestUser> => user;
  const client = sdk.createClient({ url, credential, store: sdk.memoryStore(), media: files });
  try {
    await client.start();
    await waitFor(() => client.connection.get().phase === 'live', 'a connection');
    const timeline = client.direct(user.userId).timeline();
    const attachment = await waitFor(() => {
      const row = timeline.get().rows.at(-1);
      return (row?.is === 'message' && row.content?.attachments?.[0]) || false;
    }, 'the message');
    const file = await files.open(attachment, { conversationId: '', sequence: 0 });
    assert.ok(Buffer.from(await file.arrayBuffer()).equals(bytes), 'the file has changed');
    return attachment;
  } finally {
    await client.stop();
  }
}
