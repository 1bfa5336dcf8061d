// @requires chromium
// @covers gateways/http/origins gateways/connect
/**
 * Tests pages on other origins. One calls the server through Connect, using the commands and code from
 * docs/build/protocol.md. The other is the React example, served by Vite as described in the SDK manual.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { createServer as createViteServer, type ViteDevServer } from 'vite';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PACKAGES = join(ROOT, 'node_modules');
const MANUAL = readFileSync(join(ROOT, 'docs/build/protocol.md'), 'utf8');
const SEEN_MS = 20_000;

/** Maps import specifiers to the paths that a bundler would resolve them to. */
const IMPORTS = Object.fromEntries(
  ['@connectrpc/connect', '@connectrpc/connect-web', '@bufbuild/protobuf'].flatMap((name) => {
    const manifest = readFileSync(join(PACKAGES, name, 'package.json'), 'utf8');
    const { exports } = JSON.parse(manifest) as { exports: object };
    return Object.keys(exports).map((path) => {
      const specifier = posix.join(name, path);
      return [specifier, `/${posix.relative(ROOT, fileURLToPath(import.meta.resolve(specifier)))}`];
    });
  }),
);

describe('pages on other origins', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-origin-'));
  let pages: Server;
  let server: RunningServer;
  let browser: Browser;
  let vite: ViteDevServer;
  let script = '';

  before(async () => {
    pages = createServer(({ url = '/' }, response) => {
      const isPage = url === '/';
      response.setHeader('content-type', isPage ? 'text/html' : 'text/javascript');
      if (isPage) response.end(buildPage(script));
      else if (url.startsWith('/gen/')) response.end(readFileSync(join(folder, url)));
      else if (url.startsWith('/node_modules/'))
        response.end(readFileSync(join(PACKAGES, url.slice('/node_modules/'.length))));
      else response.writeHead(404).end();
    });
    await once(pages.listen(0, '127.0.0.1'), 'listening');
    vite = await createViteServer({
      root: join(ROOT, 'docs/examples/react'),
      configFile: false,
      cacheDir: join(folder, 'vite'),
      logLevel: 'error',
      server: { host: '127.0.0.1', port: 0, watch: null },
    });
    await vite.listen();
    const origins = [getOrigin(pages), getOrigin(vite.httpServer as Server)];
    server = new RunningServer({ PARLEY_ALLOWED_ORIGINS: origins.join() });
    const [started] = await Promise.all([openBrowser(), server.start(), generate(folder)]);
    browser = started;
  });
  after(async () => {
    await browser.close();
    pages.close();
    await vite.close();
    await server.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('can sign up, send messages and use the live connection', async () => {
    const [, code = ''] = /^```js\n(import[\s\S]*?)^```/m.exec(MANUAL) ?? [];
    script = code.replace('http://127.0.0.1:8080', server.url);
    const page = await browser.newPage();
    const faults: string[] = [];
    page.on('pageerror', ({ message }) => faults.push(message));
    const logged = page.waitForEvent('console', {
      predicate: (message) => message.type() === 'log',
      timeout: SEEN_MS,
    });
    await page.goto(getOrigin(pages));
    const line = await logged.catch((error: unknown) => {
      throw new Error(`nothing came: ${faults.join('\n')}`, { cause: error });
    });
    assert.equal(line.text(), 'A note to myself');
    await page.close();
  });

  it('can run the React example, in which two users find each other and chat', async () => {
    const complaints: string[] = [];
    const open = async (username: string): Promise<Page> => {
      const page = await browser.newPage();
      page.on('console', (message) => {
        if (message.type() === 'error') complaints.push(message.text());
      });
      await page.goto(`${getOrigin(vite.httpServer as Server)}/?server=${server.url}`);
      await page.getByPlaceholder('username').fill(username);
      await page.getByPlaceholder('password').fill('seven long ropes');
      await page.keyboard.press('Enter');
      await page.getByPlaceholder('person').waitFor();
      return page;
    };
    const sendText = async (page: Page, text: string): Promise<void> => {
      await page.getByPlaceholder('message').fill(text);
      await page.keyboard.press('Enter');
    };
    const [ana, bob] = [await open('ana.react'), await open('bob.react')];
    await ana.getByPlaceholder('person').fill('bob.react');
    await ana.keyboard.press('Enter');
    await sendText(ana, 'Hello Bob');
    await bob.getByRole('button', { name: 'ana.react' }).click();
    await bob.getByText('Hello Bob').waitFor();
    await sendText(bob, 'Hello Ana');
    await ana.getByText('Hello Ana').waitFor();
    assert.deepEqual(complaints, []);
  });
});

function getOrigin(server: Server): string {
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function buildPage(script: string): string {
  const imports = JSON.stringify({ imports: IMPORTS });
  return `<!doctype html><script type="importmap">${imports}</script><script type="module">${script}</script>`;
}

/** Generates the client into this folder's `gen` directory, as described in the manual. */
async function generate(folder: string): Promise<void> {
  const [, template = ''] =
    /^npx buf generate proto --template \\\n {2}'(.*)'$/m.exec(MANUAL) ?? [];
  assert.notEqual(template, '');
  const path = `${join(PACKAGES, '.bin')}${delimiter}${process.env['PATH'] ?? ''}`;
  const args = ['generate', join(ROOT, 'proto'), '--template', template, '--output', folder];
  await promisify(execFile)(join(PACKAGES, '.bin/buf'), args, {
    env: { ...process.env, PATH: path },
  });
}
