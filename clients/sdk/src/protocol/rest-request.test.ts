import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { requestJson } from './rest-request.ts';

describe('a failed REST request', () => {
  const respond = (body: string): Promise<unknown> =>
    requestJson('GET', '/', { url: '', fetch: async () => new Response(body, { status: 502 }) });

  it('reports a proxy’s error as an outage', async () => {
    for (const body of ['', 'null', '502', '<h1>Bad Gateway</h1>', '{"message":"Bad Gateway"}'])
      await assert.rejects(respond(body), { reason: 'BACKEND_UNAVAILABLE' }, body);
  });

  it('keeps the server’s reason', () =>
    assert.rejects(respond('{"reason":"INVARIANT"}'), { reason: 'INVARIANT' }));
});
