/** Uploaded files and images. */
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import sharp from 'sharp';
import { PIXEL_GIF } from '../../../conformance/cases/emoji.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { LOST } from '../differences.ts';
import { ANONYMOUS, type Caller, type Feature, type User, type World } from '../world.ts';

interface Media {
  readonly url: string;
  readonly renditions?: readonly { readonly url: string }[];
}

const TWO_PARTS_BYTES = 8_400_000;

export const attachments: Feature<{ group: string; mediaIds: string[] }> = {
  async fill(world) {
    const { ana } = world.shared;
    const group = await world.createGroup('Files');
    const photo = await sharp({
      create: { width: 1600, height: 900, channels: 3, background: 'teal' },
    })
      .jpeg()
      .toBuffer();
    const photoId = await upload(world, ana, photo, { mimeType: 'image/jpeg', name: 'sea.jpg' });
    assert.ok((await world.call<Media>(ana, `GET /v1/media/${photoId}`)).renditions?.length);
    const mediaIds = [
      photoId,
      await upload(world, ana, randomBytes(TWO_PARTS_BYTES)),
      await upload(world, ana, randomBytes(500), { encrypted: true }),
    ];
    await world.send(ana, group, 'Files', {
      attachments: mediaIds.map((mediaId) => ({ mediaId })),
    });
    return { group, mediaIds };
  },
  async write(world, { group, mediaIds }) {
    const mediaId = await upload(world, world.shared.ana, randomBytes(70_000));
    await world.send(world.shared.ana, group, 'File', { attachments: [{ mediaId }] });
    mediaIds.push(mediaId);
  },
  observe: (world, { mediaIds }) =>
    Promise.all(mediaIds.map((id) => observeFile(world, world.shared.bob, id))),
};

export const emojiAndLogo: Feature<void> = {
  async fill(world) {
    await world.call(world.shared.bob, 'POST /v1/emoji', { name: 'harbour', image: PIXEL_GIF });
  },
  async observe(world) {
    const workspace = await world.call<{ logoUrl: string }>(ANONYMOUS, 'GET /v1/workspace');
    return [
      workspace,
      await hashDownload(world, workspace.logoUrl),
      await world.read(world.shared.ana, '/v1/emoji', '/v1/emoji-images?names=harbour'),
    ];
  },
};

export async function upload(
  world: World,
  user: User,
  bytes: Uint8Array,
  fields: object = {},
): Promise<string> {
  const client = new MediaClient(world, user.accessToken, user.userId);
  const id = await client.upload(bytes, {
    mimeType: 'application/octet-stream',
    name: 'Ærø.bin',
    ...fields,
  });
  assert.equal((await client.waitForProcessed(id))['state'], 'ready');
  return id;
}

/** Downloads a file and its renditions. If a restore has listed it as lost, the download must fail. */
export async function observeFile(
  world: World,
  caller: Caller,
  id: string,
  route = '/v1/media',
): Promise<unknown> {
  const download = async (): Promise<unknown> => {
    const { renditions = [], ...original } = await world.call<Media>(caller, `GET ${route}/${id}`);
    return Promise.all(
      [original, ...renditions].map(async ({ url, ...fields }) => ({
        ...fields,
        content: await hashDownload(world, url),
      })),
    );
  };
  if (!world.shared.lostFiles.includes(id)) return download();
  await assert.rejects(
    download,
    /returned 404/,
    `${id} is listed as lost, so only its download must fail`,
  );
  return LOST;
}

export async function hashDownload(world: World, url: string): Promise<string> {
  const response = await fetch(new URL(url, world.url));
  assert.equal(response.status, 200, `downloading ${url} returned ${response.status}`);
  return `${response.headers.get('content-type')} ${hash('sha256', Buffer.from(await response.arrayBuffer()))}`;
}
