import assert from 'node:assert/strict';
import { brotliCompressSync, deflateSync, gzipSync } from 'node:zlib';
import { describe, it } from 'mocha';
import type { PublicResponse } from '../../platform/outbound/public-fetch.ts';
import { fetchPage } from './fetch-page.ts';

const PAGE = '<!DOCTYPE html><title>Tides</title>';
const HTML = { 'content-type': 'text/html' };

/** Returns the preview's title and the paths that were requested. The responses are served in order, one per request. */
async function fetchPreview(
  ...responses: Partial<PublicResponse>[]
): Promise<[string | undefined, ...string[]]> {
  const paths: string[] = [];
  const page = await fetchPage('https://harbour.example/a', {
    fetch: ({ url }) => {
      const response = responses[paths.push(new URL(url).pathname) - 1];
      return Promise.resolve({
        url,
        status: 200,
        headers: HTML,
        body: Buffer.from(PAGE),
        isCut: false,
        ...response,
      });
    },
    resizeImage: () => Promise.resolve(undefined),
  });
  return [page?.title, ...paths];
}

describe('a link preview', () => {
  it('reads a compressed page, but not one that is corrupt or expands too much', async () => {
    for (const [coding, body, title] of [
      ['gzip', gzipSync(PAGE), 'Tides'],
      ['gzip', gzipSync(PAGE).subarray(0, -8), 'Tides'],
      ['deflate', deflateSync(PAGE), 'Tides'],
      ['br', brotliCompressSync(PAGE), 'Tides'],
      ['gzip', Buffer.from(PAGE), undefined],
      ['gzip', gzipSync(PAGE.padEnd(9 * 1024 * 1024), { level: 1 }), undefined],
    ] as const)
      assert.deepEqual(
        await fetchPreview({ headers: { ...HTML, 'content-encoding': coding }, body }),
        [title, '/a'],
      );
  });

  it('detects HTML only if the content type is missing', async () => {
    assert.deepEqual(await fetchPreview({ headers: {} }), ['Tides', '/a']);
    assert.deepEqual(await fetchPreview({ headers: { 'content-type': 'text/plain' } }), [
      undefined,
      '/a',
    ]);
  });

  it('follows one meta refresh on a page without a title', async () => {
    const refresh = `<meta http-equiv="Refresh" content="0; URL='/b'">`;
    const body = Buffer.from(refresh);
    assert.deepEqual(await fetchPreview({ body }, {}), ['Tides', '/a', '/b']);
    assert.deepEqual(await fetchPreview({ body }, { body }), [undefined, '/a', '/b']);
    assert.deepEqual(await fetchPreview({ body: Buffer.from(PAGE + refresh) }), ['Tides', '/a']);
  });
});
