import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { HttpFixture } from '../testing/http-fixture.ts';
import { buildRequest } from '../testing/http-request.ts';

const CHUNK = Buffer.alloc(256 * 1024);
const SHARE = 512;

describe('the memory for request bodies', () => {
  const fixture = new HttpFixture();
  afterEach(() => fixture.end());

  it("reads 16 of an account's uploads at once, and the next one after a disconnect", async () => {
    const [ann = assert.fail(), bob = assert.fail()] = await fixture.createUsers(2);
    const disconnects: (() => void)[] = [];
    async function* readBody(): AsyncIterable<Uint8Array> {
      yield Buffer.from('--cut');
      await new Promise<void>((resolve) => void disconnects.push(resolve));
      throw new ParleyError('CANCELED', 'disconnected');
    }
    const headers = { 'content-type': 'multipart/form-data; boundary=cut', 'content-length': '9' };
    for (let i = 0; i < 17; i++) {
      const request = buildRequest('POST /upload', { token: ann.token, headers });
      void fixture.router.handle({ ...request, body: readBody() });
    }
    await waitFor(() => disconnects.length >= 16, 'the bodies');
    await fixture.request('POST /upload', { token: bob.token, headers, body: '--cut--\r\n' });
    assert.equal(disconnects.length, 16);
    disconnects[0]?.();
    await waitFor(() => disconnects.length === 17, 'the waiting upload');
  });

  it('cancels a waiting upload when its client disconnects', async () => {
    const [{ token } = assert.fail()] = await fixture.createUsers(1);
    let running = 0;
    async function* readBody(): AsyncIterable<Uint8Array> {
      yield Buffer.from('--cut');
      await new Promise(() => {
        running++;
      });
    }
    const headers = { 'content-type': 'multipart/form-data; boundary=cut', 'content-length': '9' };
    const closed = new AbortController();
    const statuses: number[] = [];
    for (let i = 0; i < 17; i++) {
      const request = buildRequest('POST /upload', { token, headers, signal: closed.signal });
      void fixture.router
        .handle({ ...request, body: readBody() })
        .then(({ status }) => statuses.push(status));
    }
    await waitFor(() => running === 16, 'the bodies');
    closed.abort();
    await waitFor(() => statuses.length > 0, 'the cancellation');
    assert.deepEqual(statuses, [499]);
  });

  for (const path of ['/v1/auth/login', '/parley.client.v1.AuthService/LogIn'])
    it(`gives one address half, and frees it on a disconnect (${path})`, async () => {
      await fixture.open({ rateLimits: 'off' });
      const disconnects: (() => void)[] = [];
      const post = async (peerAddress: string, stalls = false): Promise<number> => {
        async function* readBody(): AsyncIterable<Uint8Array> {
          yield CHUNK;
          if (!stalls) return;
          await new Promise<void>((resolve) => void disconnects.push(resolve));
          throw new Error('disconnected');
        }
        const request = buildRequest(`POST ${path}`, { body: {} });
        return (await fixture.router.handle({ ...request, peerAddress, body: readBody() })).status;
      };
      const stalled = Array.from({ length: SHARE }, () => post('192.0.2.1', true));
      await waitFor(() => disconnects.length === SHARE, 'the bodies');
      assert.equal(await post('192.0.2.1'), 503);
      assert.equal(await post('192.0.2.2'), 400);
      disconnects[0]?.();
      await Promise.race(stalled);
      assert.equal(await post('192.0.2.1'), 400);
    });
});
