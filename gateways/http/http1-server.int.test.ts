import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { listenOn } from './listen.ts';
import { ANY_PORT, ListeningFixture } from '../testing/listening-fixture.ts';
import { createHttp1Server } from './http1-server.ts';

const GET = 'GET /v1/meta HTTP/1.1\r\nHost: a\r\n';
const CHUNKED =
  'POST /v1/auth/login HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n';
const IDS = `userIds=usr_${'0'.repeat(26)}&`.repeat(1000);
const CASES = [
  ['a long URL', `GET /v1/keys?${IDS} HTTP/1.1\r\n\r\n`, /^431 PAYLOAD_TOO_LARGE .*32768 bytes/],
  ['a 1 MiB header', `${GET}Cookie: ${'a'.repeat(1 << 20)}\r\n\r\n`, /^431 PAYLOAD_TOO_LARGE/],
  ['a space in the URL', 'GET /a b HTTP/1.1\r\n\r\n', /^400 MALFORMED .*URL encoding/],
  ['an invalid length', `${GET}Content-Length: x\r\n\r\n`, /^400 MALFORMED .*Content-Length/],
  ['an invalid chunk', `${CHUNKED}x\r\n`, /^400 MALFORMED .*chunk size/],
  ['a long chunk extension', `${CHUNKED}1;${'a'.repeat(20_000)}`, /^413 PAYLOAD_TOO_LARGE/],
  ['a missing Host header', 'GET /v1/meta HTTP/1.1\r\n\r\n', /^400 MALFORMED .*Host/],
  ['an unknown expectation', `${GET}Expect: more\r\n\r\n`, /^417 MALFORMED .*Expect/],
] as const;

/** Returns the status, reason and message of the error, after the server has closed the connection. */
async function fetchError(port: number, request: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.write(request);
  const [head = '', body = ''] = (await text(socket)).split('\r\n\r\n');
  assert.match(head, /^content-type: application\/json/m);
  assert.match(head, new RegExp(`^content-length: ${body.length}$`, 'm'));
  const { reason, message, requestId } = JSON.parse(body) as Record<string, string>;
  assert.ok(head.includes(`x-request-id: ${requestId}`));
  return `${head.split(' ')[1]} ${reason} ${message}`;
}

describe('an HTTP/1.1 request that is rejected before routing', () => {
  const fixture = new ListeningFixture();
  let server: Server | undefined;
  afterEach(() => void server?.close());
  before(() => fixture.open());
  after(() => fixture.end());

  for (const [name, request, expected] of CASES)
    it(`gets a JSON error for ${name}`, async () => {
      assert.match(await fetchError(Number(new URL(fixture.url).port), request), expected);
    });

  it('is routed instead if it is just below the size limit', async () => {
    const response = await fetch(`${fixture.url}/v1/meta`, {
      headers: { cookie: 'a'.repeat(32_000) },
    });
    assert.match(await response.text(), /featureLevel/);
  });

  it('gets a JSON error if its headers never end', async () => {
    const options = { connectionsCheckingInterval: 10 };
    server = createHttp1Server(() => assert.fail('the request was accepted'), options);
    const error = fetchError(await listenOn(server, ANY_PORT), GET);
    const [socket] = (await once(server, 'connection')) as [Socket];
    // A timeout with unread data would reset the connection.
    await waitFor(() => socket.bytesRead === GET.length, 'the server to read the request');
    server.headersTimeout = 1;
    assert.match(await error, /^408 DEADLINE /);
  });

  it('does not corrupt a response that has started', async () => {
    server = createHttp1Server((_incoming, outgoing) => {
      if (!('stream' in outgoing)) outgoing.write('first', () => socket.write('?\r\n'));
    });
    const socket = connect(await listenOn(server, ANY_PORT), '127.0.0.1');
    socket.write(`${GET}\r\n`);
    assert.match(await text(socket), /^HTTP\/1\.1 200 .*first\r\n$/s);
  });
});
