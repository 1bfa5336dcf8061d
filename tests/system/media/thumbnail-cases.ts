/** The thumbnail tests of media.full.test.ts, which send photos with the current SDK and read them with the released SDK too. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import type { Attachment, Client, Conversation, MessageRow, OutgoingFile } from '@parley/sdk';
import * as currentMedia from '@parley/sdk/media';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { getReleasedTarball, installSdk } from '../../compat/packed-sdk.ts';
import { loadCurrentSdk, type Sdk } from '../../compat/sdk-device.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

type SdkWithMedia = Sdk & typeof currentMedia;

interface User {
  readonly userId: string;
  readonly client: Client;
  readonly media: currentMedia.MediaFiles;
}

const WAIT = { timeoutMs: 60_000 };
const [PHOTO, THUMBNAIL] = [randomBytes(3000), randomBytes(300)];
const toBlob = (bytes: Buffer): Blob => new Blob([Uint8Array.from(bytes)], { type: 'image/webp' });
const FILE: OutgoingFile = {
  blob: toBlob(PHOTO),
  thumbnail: { blob: toBlob(THUMBNAIL), width: 4, height: 3 },
};

export function describeThumbnails(server: ServerUnderTest): void {
  describe('thumbnails', () => {
    let ana: User;
    let bo: User;
    let old: User;
    const createGroup = ({ client }: User, { userId }: User): Conversation =>
      client.createGroup({ name: 'Photos', members: [userId] });

    before(async () => {
      const current = await loadCurrent();
      const released = await loadReleased(server);
      [ana, bo, old] = await Promise.all([
        signUp(current, server, 'thumb.ana'),
        signUp(current, server, 'thumb.bo'),
        signUp(released, server, 'thumb.old'),
      ]);
    });
    after(() => Promise.all([ana, bo, old].map((user) => user?.client.stop())));

    it('are readable only with their message, and are exported, imported and deleted with their photo', async () => {
      const chat = createGroup(ana, bo);
      await chat.send({}, { files: [FILE] }).accepted;
      const { photo, place } = await readPhoto(bo, chat.id);
      const thumbnail = photo.thumbnail ?? assert.fail('the photo has no thumbnail');
      assert.deepEqual(await toBytes(bo.media.thumbnail(photo, place)), THUMBNAIL);
      await assert.rejects(old.media.open(thumbnail, place), { reason: 'MEDIA_UNKNOWN' });

      const path = join(server.root, 'thumbnails.zip');
      const command = ['export', '--conversation', chat.id, '--output', path];
      const { code, output } = await new BackupRunner(server).run(command);
      assert.equal(code, 0, output);
      const archive = await openArchive(path, (problem) => assert.fail(problem));
      const exported = `files/${thumbnail.mediaId}/thumbnail.webp`;
      assert.deepEqual(await buffer(await archive.open(exported)), THUMBNAIL);
      const lines = await text(await archive.open(`conversations/${chat.id}.jsonl`));
      assert.ok(lines.includes(`"thumbnail":"${exported}"`), lines);

      await assertDeletedTogether(ana, photo);

      const target = new ServerUnderTest();
      let owner: User | undefined;
      try {
        await target.start();
        owner = await signUp(await loadCurrent(), target, 'thumb.ana');
        const imported = await new BackupRunner(target).run(['import', path, '--existing', 'same']);
        assert.equal(imported.code, 0, imported.output);
        const chats = owner.client.conversations({ filter: 'all' });
        const { id } = await waitFor(
          () => chats.get().rows[0] ?? false,
          'the imported group',
          WAIT,
        );
        const copy = await readPhoto(owner, id);
        assert.deepEqual(await toBytes(owner.media.thumbnail(copy.photo, copy.place)), THUMBNAIL);
        await assertDeletedTogether(owner, copy.photo);
      } finally {
        await owner?.client.stop();
        await target.remove();
      }
    });

    for (const state of ['deleted', 'encrypted'] as const)
      it(`are deleted with their photo if its message is ${state}`, async () => {
        const encrypted = ana.client.encrypted ?? assert.fail();
        const chat =
          state === 'encrypted'
            ? encrypted.createGroup({ name: 'Secret', members: [bo.userId] })
            : createGroup(ana, bo);
        await chat.send({}, { files: [FILE] }).accepted;
        const { row, photo } = await readPhoto(ana, chat.id);
        if (state === 'deleted') await chat.remove(row.key, 'all').accepted;
        await assertDeletedTogether(ana, photo);
      });

    it('fit into an encrypted message with ten photos, which the released SDK can show and forward', async () => {
      const members = [bo.userId, old.userId];
      const encrypted = ana.client.encrypted ?? assert.fail();
      const chat = encrypted.createGroup({ name: 'Secret', members });
      await chat.send({}, { files: Array.from({ length: 10 }, () => FILE) }).accepted;
      const { photo, place } = await readPhoto(bo, chat.id);
      assert.deepEqual(await toBytes(bo.media.thumbnail(photo, place)), THUMBNAIL);
      const shown = await readPhoto(old, chat.id);
      assert.deepEqual(await toBytes(old.media.open(shown.photo, place)), PHOTO);
      const target = createGroup(old, bo);
      await forward(old, chat.id, target);
      const copy = await readPhoto(bo, target.id);
      assert.deepEqual(await toBytes(bo.media.thumbnail(copy.photo, copy.place)), THUMBNAIL);
    });
  });
}

async function assertDeletedTogether({ client }: User, photo: Attachment): Promise<void> {
  const getThumbnail = (): Promise<unknown> =>
    client.call('Media.Get', { mediaId: photo.thumbnail?.mediaId });
  await getThumbnail();
  await client.call('Media.Delete', { mediaId: photo.mediaId });
  await assert.rejects(getThumbnail, { reason: 'MEDIA_UNKNOWN' });
}

async function loadCurrent(): Promise<SdkWithMedia> {
  return Object.assign(await loadCurrentSdk(), currentMedia);
}

async function loadReleased({ root }: ServerUnderTest): Promise<SdkWithMedia> {
  const file = join(await installSdk(getReleasedTarball(), root), 'sdk.js');
  const entries = ['', '/auth', '/e2ee', '/media'];
  writeFileSync(file, entries.map((entry) => `export * from '@parley/sdk${entry}';\n`).join(''));
  return (await import(file)) as SdkWithMedia;
}

async function signUp(
  sdk: SdkWithMedia,
  { url }: ServerUnderTest,
  username: string,
): Promise<User> {
  const auth = sdk.createAuth({ url });
  const { userId } = await auth.signUp({ username, password: 'correct horse battery' });
  const [media, e2ee] = [sdk.mediaFiles(), sdk.endToEnd({ packagesMax: 2 })];
  const client = sdk.createClient({ url, credential: auth.credential, media, e2ee });
  await client.start();
  await waitFor(() => e2ee.state.get().phase === 'ready', 'the keys', WAIT);
  return { userId, client, media };
}

/** Returns the last photo of the conversation's first message. The timeline stays open, so that it can be forwarded. */
async function readPhoto(
  { client }: User,
  conversationId: string,
): Promise<{ row: MessageRow; photo: Attachment; place: currentMedia.FilePlace }> {
  const timeline = client.conversation(conversationId).timeline();
  const row = await waitFor(
    () => timeline.get().rows.find((one) => one.is === 'message') ?? false,
    'the photo',
    WAIT,
  );
  const photo = row.content?.attachments?.at(-1) ?? assert.fail('the message has no photo');
  return { row, photo, place: { conversationId, sequence: row.sequence ?? 0 } };
}

async function forward(user: User, from: string, to: Conversation): Promise<void> {
  const { row } = await readPhoto(user, from);
  await user.client.conversation(from).forward(row.key, to).accepted;
}

async function toBytes(opening: Promise<Blob>): Promise<Buffer> {
  return Buffer.from(await (await opening).arrayBuffer());
}
