import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { afterEach, describe, it } from 'mocha';
import { fetchInRanges } from './fetch-in-ranges.ts';

const MIB = 2 ** 20;

describe('a download in ranges', () => {
  const realFetch = fetch;
  afterEach(() => void (globalThis.fetch = realFetch));

  it('requests a range only when the reader reaches it, and none after the last byte', async () => {
    const file = randomBytes(16 * MIB + 5);
    const starts: number[] = [];
    globalThis.fetch = async (_, init) => {
      const range = new Headers(init?.headers).get('range') ?? '';
      const [from = 0, to = 0] = range.slice('bytes='.length).split('-').map(Number);
      starts.push(from);
      const headers = { 'content-range': `bytes ${from}-${to}/${file.length}` };
      return new Response(file.subarray(from, to + 1), { status: 206, headers });
    };
    const { signal } = new AbortController();
    const { body } = await fetchInRanges('', { headers: { range: 'bytes=5-' }, signal });
    await new Promise((resolve) => setImmediate(resolve));
    assert.deepEqual(starts, [5]);
    assert.ok(file.subarray(5).equals(new Uint8Array(await new Response(body).arrayBuffer())));
    assert.deepEqual(starts, [5, 8 * MIB + 5]);
  });

  it('returns an error, or the whole file from a proxy that ignores ranges, unchanged', async () => {
    for (const status of [200, 404]) {
      const response = new Response('body', { status });
      globalThis.fetch = async () => response;
      assert.equal(await fetchInRanges(''), response);
    }
  });
});
