/** Tests for files, which are uploaded in parts and downloaded through tamper-proof links. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import type { Plain } from '../../proto/codec.ts';
import { MediaService, type Upload } from '../../proto/gen/parley/client/v1/media_pb.ts';
import type { Case } from '../case.ts';
import { one } from './reading.ts';

const { create, openParts, complete } = MediaService.method;

export const MEDIA: readonly Case[] = [
  {
    number: 59,
    title: 'invalid or expired media URL -> 403; uploads resume per part',
    async run(fixture) {
      fixture.requireFeatures('media');
      const ann = await one(fixture.getUsers(1));
      const mimeType = 'application/octet-stream';
      const { partBytes } = await ann.call(create, { mimeType, sizeBytes: 1 });
      const content = [randomBytes(partBytes), randomBytes(10)];
      const parts = content.map((bytes, i) => ({
        number: i + 1,
        sha256: createHash('sha256').update(bytes).digest('base64'),
      }));
      const toUrl = (link: string): URL => new URL(link, fixture.server.url);
      const put = async (upload: Plain<Upload>, number: number): Promise<void> => {
        const link = upload.parts.find((part) => part.number === number);
        assert.ok(link !== undefined, `no upload URL for part ${number}`);
        const headers = Object.fromEntries(link.headers.map(({ name, value }) => [name, value]));
        const body = content[number - 1] ?? Buffer.alloc(0);
        const answer = await fetch(toUrl(link.url), { method: 'PUT', headers, body });
        assert.ok(answer.ok, `part ${number}: ${answer.status} ${await answer.text()}`);
      };
      const upload = await ann.call(create, { mimeType, sizeBytes: partBytes + 10, parts });
      const mediaId = upload.media?.mediaId ?? '';
      await put(upload, 2);
      const rest = await ann.call(openParts, { mediaId, parts });
      assert.deepEqual(
        rest.parts.map(({ number }) => number),
        [1],
        'parts that were received must not be requested again',
      );
      await put(rest, 1);
      const { url } = await ann.call(complete, { mediaId });
      const whole = await fetch(toUrl(url));
      assert.deepEqual(Buffer.from(await whole.arrayBuffer()), Buffer.concat(content));
      const [unsigned = ''] = url.split('?');
      for (const other of [unsigned, url.replace(/expires=\d+/i, 'expires=1')])
        assert.equal((await fetch(toUrl(other))).status, 403, other);
    },
  },
];
