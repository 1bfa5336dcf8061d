import assert from 'node:assert/strict';
import { createServer, type RequestListener } from 'node:http';
import { duplexPair, type Duplex } from 'node:stream';
import { describe, it } from 'mocha';
import { PublicFetch, type PublicResponse, type PublicRequest } from './public-fetch.ts';

describe('requests to user-supplied hosts', () => {
  /** Hostnames and their addresses. All other names fail to resolve. */
  const NAMES: Readonly<Record<string, string>> = {
    'site.example': '93.184.216.34',
    'other.example': '93.184.216.35',
    'inner.example': '10.0.0.1',
  };
  const SMALL = { method: 'GET', bytesMax: 100, deadlineMs: 5_000 } as const;

  /** Returns the response of an in-process server, without using a socket, and the addresses that were dialed. */
  async function sendRequest(
    request: Pick<PublicRequest, 'url'> & Partial<PublicRequest>,
    handler: RequestListener,
  ): Promise<{ readonly answer: PublicResponse; readonly dialed: readonly string[] }> {
    const dialed: string[] = [];
    const server = createServer(handler);
    const outside = new PublicFetch({
      ...{ allowsPrivate: false, allowsCleartext: true },
      resolve: (host) => Promise.resolve([NAMES[host] ?? 'nowhere']),
      dial: ({ address }) => {
        dialed.push(address);
        const [ours, theirs] = duplexPair().map(asSocket);
        server.emit('connection', theirs);
        assert.ok(ours !== undefined);
        return ours;
      },
    });
    try {
      return { answer: await outside.fetch({ ...SMALL, ...request }), dialed };
    } finally {
      outside.stop();
    }
  }

  it('return the status, headers and body of the response', async () => {
    const { answer } = await sendRequest(
      { url: 'http://site.example/a', method: 'POST', body: 'hello' },
      (request, response) =>
        void request.on('data', (body: Buffer) =>
          response.writeHead(201, { 'x-path': request.url }).end(`${body.toString()} back`),
        ),
    );
    assert.equal(answer.status, 201);
    assert.equal(answer.headers['x-path'], '/a');
    assert.equal(answer.body.toString(), 'hello back');
    assert.equal(answer.isCut, false);
  });

  it('read only the requested bytes of an endless response', async () => {
    let written = 0;
    const { answer } = await sendRequest({ url: 'http://site.example/' }, (_, response) => {
      const more = (): void => {
        written += 1000;
        if (!response.destroyed) response.write('x'.repeat(1000), more);
      };
      more();
    });
    assert.equal(answer.body.length, 100);
    assert.equal(answer.isCut, true);
    assert.ok(written < 1_000_000, String(written));
  });

  it('follow redirects only if enabled, and only up to the limit', async () => {
    const endless: RequestListener = (request, response) =>
      void response.writeHead(302, { location: `${request.url}x` }).end();
    const first = await sendRequest({ url: 'http://site.example/' }, endless);
    assert.equal(first.answer.url, 'http://site.example/');
    const third = await sendRequest({ url: 'http://site.example/', redirectsMax: 2 }, endless);
    assert.equal(third.answer.url, 'http://site.example/xx');
    assert.equal(third.answer.status, 302);
    const posted = await sendRequest(
      { url: 'http://site.example/', method: 'POST', redirectsMax: 2 },
      endless,
    );
    assert.equal(posted.answer.url, 'http://site.example/');
  });

  it('connect to the new host’s address after a redirect to another host', async () => {
    const { answer, dialed } = await sendRequest(
      { url: 'http://site.example/', redirectsMax: 1 },
      (request, response) => {
        if (request.headers.host === 'site.example')
          response.writeHead(301, { location: '//other.example/b' }).end();
        else response.end('there');
      },
    );
    assert.equal(answer.body.toString(), 'there');
    assert.deepEqual(dialed, ['93.184.216.34', '93.184.216.35']);
  });

  it('do not follow a redirect to a private network or a non-HTTP URL', async () => {
    for (const [location, why] of [
      ['http://inner.example/', /private network/],
      ['http://127.0.0.1/', /private network/],
      ['file:///etc/hosts', /must use HTTP or HTTPS/],
    ] as const)
      await assert.rejects(
        sendRequest(
          { url: 'http://site.example/', redirectsMax: 3 },
          (_, response) => void response.writeHead(302, { location }).end(),
        ),
        why,
      );
  });

  it('give up on an unresponsive host at the deadline', async () => {
    await assert.rejects(
      sendRequest({ url: 'http://site.example/', deadlineMs: 1 }, () => undefined),
      { reason: 'DEADLINE' },
    );
  });

  it('also abort a hung DNS lookup at the deadline', async () => {
    const outside = new PublicFetch({
      allowsPrivate: false,
      resolve: () => new Promise(() => undefined),
      dial: () => assert.fail('no address was resolved'),
    });
    const request = { ...SMALL, url: 'https://site.example/', deadlineMs: 1 };
    await assert.rejects(outside.fetch(request), { reason: 'DEADLINE' });
  });

  it('report a host that closes the connection as unavailable', async () => {
    await assert.rejects(
      sendRequest({ url: 'http://site.example/' }, (request) => void request.socket.destroy()),
      { reason: 'BACKEND_UNAVAILABLE', message: 'ECONNRESET' },
    );
  });
});

/** Adds the socket methods that agents and servers call, other than reads and writes. */
function asSocket(stream: Duplex): Duplex {
  const same = (): Duplex => stream;
  return Object.assign(stream, {
    ...{ setTimeout: same, setKeepAlive: same, setNoDelay: same, ref: same, unref: same },
  });
}
