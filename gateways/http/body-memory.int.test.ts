import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { HttpFixture } from '../testing/http-fixture.ts';
import { buildRequest } from '../testing/http-request.ts';

const CHUNK = Buffer.alloc(256 * 1024);
const SHARE = 512;

describe('the memory for request bodies', () => {
  const fixture = new HttpFixture();
  afterEach(() => fixture.end());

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
