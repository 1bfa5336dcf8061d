import assert from 'node:assert/strict';
import { once } from 'node:events';
import { fstatSync, readSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, describe, it } from 'mocha';
import { LinkFetcher, type LinkFetcherOptions } from './link-fetcher.ts';

const TOKEN = 'xoxp-secret';

/** Returns the content of each open file of this size that has no name. */
function readUnnamedFiles(sizeBytes: number): Buffer[] {
  return Array.from({ length: 1024 }, (_, descriptor) => {
    try {
      const { nlink, size } = fstatSync(descriptor);
      if (nlink !== 0 || size !== sizeBytes) return [];
    } catch {
      return [];
    }
    const bytes = Buffer.alloc(sizeBytes);
    readSync(descriptor, bytes, 0, sizeBytes, 0);
    return [bytes];
  }).flat();
}

describe('fetching linked files', () => {
  const servers: Server[] = [];
  const fetchers: LinkFetcher[] = [];
  let pauses: number[] = [];
  afterEach(() => {
    for (const fetcher of fetchers.splice(0)) fetcher.stop();
    for (const server of servers.splice(0)) server.close().closeAllConnections();
    pauses = [];
  });

  async function serve(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1');
    servers.push(server);
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  function create(slackUrl: string, options: Partial<LinkFetcherOptions> = {}): LinkFetcher {
    const pause = async (ms: number): Promise<void> => void pauses.push(ms);
    const fetcher = new LinkFetcher({
      token: TOKEN,
      fileBytesMax: 1e6,
      slackUrl,
      pause,
      ...options,
    });
    fetchers.push(fetcher);
    return fetcher;
  }

  /** Returns the content, or the kind of failure. */
  async function download(fetcher: LinkFetcher, url: string, sizeBytes = 0): Promise<string> {
    const result = await fetcher.download({ url: `${url}?t=xoxe-1`, sizeBytes });
    if (!('cause' in result)) return text(result.open()).finally(() => result.discard());
    assert.doesNotMatch(result.cause, /xox/);
    return result.kind;
  }

  it('returns a file of several chunks unchanged', async () => {
    const content = Array.from({ length: 100_000 }, (_, i) => i).join();
    const slack = await serve((_, response) => response.end(content));
    assert.equal(await download(create(slack), slack), content);
  });

  it('keeps a download encrypted on disk, with a new key after an interruption', async () => {
    const content = 'the merger closes on Friday. '.repeat(10_000);
    let requests = 0;
    const slack = await serve((_, response) => {
      if (++requests > 1) return void response.end(content);
      response.writeHead(200, { 'content-length': content.length + 1 });
      response.write(content, () => response.socket?.end());
    });
    const onDisk: Buffer[] = [];
    const pause = async (): Promise<void> => void onDisk.push(...readUnnamedFiles(content.length));
    const result = await create(slack, { pause }).download({ url: slack });
    assert.ok(!('cause' in result));
    await pause();
    assert.equal(await text(result.open()), content);
    result.discard();
    assert.deepEqual(
      onDisk.map((bytes) => bytes.includes('merger')),
      [false, false],
    );
    assert.notDeepEqual(onDisk[0]?.subarray(0, 16), onDisk[1]?.subarray(0, 16));
    assert.deepEqual(readUnnamedFiles(content.length), []);
  });

  it('sends the token only to Slack, and not after a redirect through another host', async () => {
    const seen: string[] = [];
    const next = new Map<string, string>();
    const listener: RequestListener = ({ url = '', headers }, response) => {
      const [path = ''] = url.split('?');
      seen.push(`${path} ${headers.authorization ?? 'none'}`);
      const location = next.get(path);
      response
        .writeHead(location === undefined ? 200 : 302, location ? { location } : {})
        .end('ok');
    };
    const [slack, other] = [await serve(listener), await serve(listener)];
    next.set('/a', '/b').set('/b', `${other}/c`).set('/c', `${slack}/d`);
    assert.equal(await download(create(slack), `${slack}/a`), 'ok');
    assert.equal(await download(create(slack), `${other}/e`), 'ok');
    assert.deepEqual(seen, [
      `/a Bearer ${TOKEN}`,
      `/b Bearer ${TOKEN}`,
      '/c none',
      '/d none',
      '/e none',
    ]);
  });

  it('does not connect to a private address by default', async () => {
    let requests = 0;
    const mock = await serve((_, response) => response.end(String(++requests)));
    const fetcher = create('', { token: '' });
    assert.equal(await download(fetcher, mock), 'blocked');
    assert.equal(await download(fetcher, mock.replace('http:', 'https:')), 'blocked');
    assert.deepEqual([requests, pauses], [0, []]);
  });

  it('waits as long as Retry-After asks, and gives up on a host that keeps failing', async () => {
    const statuses = [429, 429, 200, 503, 503, 503, 404];
    const slack = await serve((_, response) =>
      response.writeHead(statuses.shift() ?? 200, { 'retry-after': '7' }).end('ok'),
    );
    const fetcher = create(slack);
    assert.equal(await download(fetcher, slack), 'ok');
    assert.deepEqual(pauses, [7000, 7000]);
    assert.equal(await download(fetcher, slack), 'other');
    assert.equal(await download(fetcher, slack), 'deleted');
  });

  it('rejects a sign-in page with status 200, but accepts an uploaded HTML file', async () => {
    const slack = await serve(({ url = '' }, response) => {
      if (url.startsWith('/upload')) response.setHeader('content-disposition', 'attachment');
      response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end('<html>');
    });
    const fetcher = create(slack);
    assert.equal(await download(fetcher, `${slack}/login`, 900), 'blocked');
    assert.equal(await download(fetcher, `${slack}/upload`), '<html>');
    assert.equal(await download(fetcher, `${slack}/inline`, 6), '<html>');
  });

  it('rejects a file over the limit, without a request if the export has its size', async () => {
    let requests = 0;
    const slack = await serve((_, response) => response.end(String(++requests).repeat(11)));
    const fetcher = create(slack, { fileBytesMax: 10 });
    assert.equal(await download(fetcher, slack, 11), 'size');
    assert.equal(requests, 0);
    assert.equal(await download(fetcher, slack, 5), 'size');
  });

  it('downloads a file again after a broken connection', async () => {
    let requests = 0;
    const slack = await serve((_, response) => {
      if (requests++ > 0) return void response.end('whole');
      response.writeHead(200, { 'content-length': 100 });
      response.write('only the beginning', () => response.destroy());
    });
    assert.equal(await download(create(slack), slack), 'whole');
  });

  it('rejects after a stop, so that the import does not keep the link', async () => {
    const slack = await serve(() => fetchers[0]?.stop());
    await assert.rejects(download(create(slack), slack), /the import was stopped/);
  });

  it('lists the email addresses of every page, and names the scope if there are none', async () => {
    const pages = new Map<string | null, object>([
      [null, { members: [{ id: 'U1', profile: {} }], response_metadata: { next_cursor: 'a+=' } }],
      ['a+=', { members: [{ id: 'U2', profile: { email: 'bo@example.org' } }] }],
    ]);
    const slack = await serve(({ url = '' }, response) => {
      const page = pages.get(new URLSearchParams(url.split('?')[1]).get('cursor'));
      response.end(JSON.stringify({ ok: true, ...page }));
    });
    assert.deepEqual(await create(slack).listEmails(), new Map([['U2', 'bo@example.org']]));
    assert.equal(await create(slack, { token: '' }).listEmails(), undefined);
    pages.delete('a+=');
    assert.match(JSON.stringify(await create(slack).listEmails()), /users:read\.email/);
  });

  it('reports why Slack does not list the emoji, without repeating its response', async () => {
    const errors = ['missing_scope', `bad token ${TOKEN}`];
    const slack = await serve((_, response) =>
      response.end(JSON.stringify({ ok: false, error: errors.shift() })),
    );
    assert.match(JSON.stringify(await create(slack).listEmoji()), /missing_scope.*emoji:read/);
    assert.doesNotMatch(JSON.stringify(await create(slack).listEmoji()), /xoxp/);
  });
});
