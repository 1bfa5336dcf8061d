// @group cluster
// @covers services/media
/** Tests file handling in a cluster. Any node can accept and serve files, and the other nodes take over if one goes down. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import {
  type Json,
  MediaClient,
  type PieceLink,
  createRandomBytes,
} from '../harness/users/media-client.ts';
import { useSharedCluster } from './shared-cluster.ts';

const MIB = 1024 * 1024;

describe('files in a cluster', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  it('arrive in pieces that each reach another node', async () => {
    const ana = await MediaClient.signUp(cluster, 'piece-uploader');
    const bytes = createRandomBytes(cluster.nodes.length * 100_000);
    const request = { mimeType: 'application/octet-stream', sizeBytes: bytes.length };
    const { media, pieces } = await ana.requestOk('POST /v1/media', request);
    for (const [i, node] of cluster.nodes.entries()) {
      const piece = bytes.subarray(i * 100_000, (i + 1) * 100_000);
      assert.equal(
        await ana.withServer(node).putPiece(pieces as PieceLink, i * 100_000, piece),
        204,
      );
    }
    const path = `/v1/media/${String((media as Json)['mediaId'])}`;
    const { url } = await ana.requestOk(`POST ${path}:complete`, {});
    assert.ok((await ana.download(url)).equals(bytes));
  });

  it('can be read on a node other than the one that received them, even if that node is gone', async () => {
    const [first, second, third] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    const ana = await MediaClient.signUp(first, 'uploader');
    const bob = await MediaClient.signUp(second, 'downloader');
    const bytes = createRandomBytes(10 * MIB);
    const { mediaId, parts, partBytes } = await ana.create(bytes);
    const nodes = [first, second];
    for (const [i, part] of parts.entries())
      assert.equal(await ana.withServer(nodes[i] ?? third).putPart(part, bytes, partBytes), 204);
    await ana.withServer(third).requestOk(`POST /v1/media/${mediaId}:complete`, {});
    await ana.withServer(second).send(`direct:${bob.userId}`, mediaId);
    await cluster.kill(first);
    let url: unknown;
    await waitFor(async () => {
      const { status, body } = await bob.request(`GET /v1/media/${mediaId}`);
      url = body['url'];
      return status === 200;
    }, 'other nodes to lead the conversation');
    assert.ok((await bob.withServer(third).download(url)).equals(bytes));
    await cluster.waitForRestart(first);
  });
});
