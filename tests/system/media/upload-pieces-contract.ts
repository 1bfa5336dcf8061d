/** Tests uploads in pieces through a real server. Every file store must pass them. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { before, describe, it } from 'mocha';
import { PART_BYTES } from '../../../services/media/ports.ts';
import { assertDelivered, connectSender, signUpSender } from '../../harness/users/file-sender.ts';
import {
  type Json,
  MediaClient,
  type PieceLink,
  sha256,
} from '../../harness/users/media-client.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { SlowNetwork } from '../../harness/peers/slow-network.ts';

const MIB = 1024 * 1024;

export function testUploadPieces(
  getServer: () => ServerUnderTest,
  countPieces: () => Promise<number> | number,
): void {
  describe('uploaded in pieces', () => {
    let owner: MediaClient;
    let other: MediaClient;
    before(async () => {
      owner = await MediaClient.signUp(getServer(), 'piece-owner');
      other = await MediaClient.signUp(getServer(), 'piece-other');
    });

    async function begin(
      who: MediaClient,
      sizeBytes: number,
    ): Promise<{ path: string; link: PieceLink }> {
      const request = { mimeType: 'application/octet-stream', sizeBytes };
      const { media, pieces } = await who.requestOk('POST /v1/media', request);
      return { path: `/v1/media/${String((media as Json)['mediaId'])}`, link: pieces as PieceLink };
    }
    const reopen = async (path: string): Promise<PieceLink | undefined> =>
      (await owner.requestOk(`POST ${path}/parts`, {}))['pieces'] as PieceLink | undefined;

    it('resume at the server’s offset, and get the hash of a file in whole parts', async () => {
      const bytes = randomBytes(PART_BYTES + 30_000);
      const [first, second] = [bytes.subarray(0, PART_BYTES), bytes.subarray(PART_BYTES)];
      const { path, link } = await begin(owner, bytes.length);
      assert.equal(await owner.putPiece(link, 0, first.subarray(0, 20_000)), 204);
      assert.equal(await owner.putPiece(link, 0, first.subarray(0, 30_000)), 412);
      assert.equal((await reopen(path))?.offset, 20_000);
      assert.equal((await owner.request(`POST ${path}:complete`, {})).status, 400);
      for (let at = 20_000; at < PART_BYTES; at += MIB)
        assert.equal(await owner.putPiece(link, at, first.subarray(at, at + MIB)), 204);
      assert.equal(await countPieces(), 0);
      const next = (await reopen(path)) ?? assert.fail();
      assert.deepEqual([next.number, next.offset ?? 0], [2, 0]);
      assert.equal(await owner.putPiece(next, 0, second), 204);
      const digest = sha256(Buffer.concat([sha256(first), sha256(second)])).toString('base64');
      const { url } = await owner.requestOk(`POST ${path}:complete`, { sha256: digest });
      assert.ok((await owner.download(url)).equals(bytes));
    });

    it('reject a piece that is damaged, tiny, too large or outside its part', async () => {
      const { path, link } = await begin(owner, 50_000);
      const piece = randomBytes(20_000);
      assert.equal(await owner.putPiece(link, 0, piece, sha256(piece.subarray(1))), 400);
      assert.equal(await owner.putPiece(link, 0, piece.subarray(0, 100)), 400);
      assert.equal(await owner.putPiece(link, 0, randomBytes(50_001)), 400);
      assert.equal(await owner.putPiece(link, 0, randomBytes(MIB + 1)), 413);
      assert.equal(await owner.putPiece(link, -1, piece), 400);
      assert.equal(await owner.putPiece(link, 20_000, piece), 412);
      assert.equal((await reopen(path))?.offset ?? 0, 0);
      assert.equal(await countPieces(), 0);
    });

    it('accept nothing from another user', async () => {
      const { path, link } = await begin(owner, 50_000);
      const foreign = (await begin(other, 50_000)).link;
      const piece = randomBytes(20_000);
      assert.equal((await other.request(`POST ${path}/parts`, {})).status, 404);
      assert.equal(await other.putPiece({ ...foreign, url: link.url }, 0, piece), 403);
      assert.equal(await other.putPiece({ ...link, headers: [] }, 0, piece), 403);
      const url = link.url.replace('/1/', '/2/');
      assert.equal(await owner.putPiece({ ...link, url }, 0, piece), 403);
      assert.equal(await countPieces(), 0);
    });

    it('never change a completed file, whose unused pieces are removed', async () => {
      const bytes = randomBytes(50_000);
      const { path, link } = await begin(owner, bytes.length);
      assert.equal(await owner.putPiece(link, 0, randomBytes(20_000)), 204);
      assert.equal(await countPieces(), 1);
      const { parts, partBytes } = await owner.openUpload(path.split('/')[3] ?? '', bytes);
      assert.ok((await owner.putPart(parts[0] ?? assert.fail(), bytes, partBytes)) < 300);
      const { url } = await owner.requestOk(`POST ${path}:complete`, {});
      for (const size of [20_000, 50_000])
        assert.equal(await owner.putPiece(link, 0, randomBytes(size)), 404);
      assert.equal(await reopen(path), undefined);
      assert.equal(await countPieces(), 0);
      assert.ok((await owner.download(url)).equals(bytes));
    });

    it('keep the pieces of only one part, and none after deletion', async () => {
      const bytes = randomBytes(PART_BYTES + 50_000);
      const { path, link } = await begin(owner, bytes.length);
      const piece = bytes.subarray(0, 20_000);
      assert.equal(await owner.putPiece(link, 0, piece), 204);
      const { parts, partBytes } = await owner.openUpload(path.split('/')[3] ?? '', bytes, [1]);
      await owner.putPart(parts[0] ?? assert.fail(), bytes, partBytes);
      assert.equal(await owner.putPiece((await reopen(path)) ?? assert.fail(), 0, piece), 204);
      assert.equal(await countPieces(), 1);
      await owner.requestOk(`DELETE ${path}`);
      assert.equal(await owner.putPiece(link, 0, piece), 404);
      assert.equal(await countPieces(), 0);
    });

    it('arrive from the SDK although no connection lasts for the whole file', async () => {
      const { url } = getServer();
      const user = await signUpSender(url);
      const network = await new SlowNetwork().start(url);
      const { client, send } = await connectSender(user, network.url);
      try {
        Object.assign(network, { bytesPerMs: 1000, disconnectEveryBytes: 1_500_000 });
        const bytes = randomBytes(2_000_000);
        await send(bytes);
        assert.ok(network.disconnects > 0);
        await assertDelivered(user, url, bytes);
      } finally {
        await client.stop();
        network.stop();
      }
    });
  });
}
