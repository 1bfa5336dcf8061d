// @requires chromium python go
// @covers docs/build/add-chat docs/build/chat-element docs/build/custom-ui docs/build/server-libraries docs/build/protocol.md
/**
 * Runs the manual's pages against its backends, through the guide's Vite development server, on React 18 in strict mode.
 * ALL_GUIDE_BACKENDS=1 runs every backend instead of only the first.
 */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { createServer, type ViteDevServer } from 'vite';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ROOT } from '../manual/blocks.ts';
import type { Backend } from '../system/server-api/backend.ts';
import { openBrowser } from './browser.ts';
import { GUIDE, GuideFixture, readBlocks } from './guide-fixture.ts';
import { REACT_18 } from './host-site.ts';
import { openFromList, WAIT_MS } from './user-actions.ts';

type Source = readonly [page: string, heading: string, block: number];

const PAGES: Record<string, Source> = {
  element: [GUIDE, 'Plain HTML and Python', 1],
  vite: [GUIDE, 'Vite and Express', 1],
  next: [GUIDE, 'Next.js', 1],
  bubble: ['chat-element.md', 'Support bubble', 0],
  custom: ['custom-ui.md', 'Add the page', 0],
};
const FLASK = `[ -d venv ] || { python3 -m venv venv; venv/bin/pip install '${ROOT}/clients/server-python' flask==3.1.3; }
  venv/bin/flask run --port $PORT`;
const BACKENDS: readonly (readonly [Source, file: string, command: string])[] = [
  [['server-libraries.md', 'A complete backend', 0], 'chat-token/route.js', 'node route-host.js'],
  [['server-libraries.md', 'A complete backend', 1], 'app.py', FLASK],
  [[GUIDE, 'Plain HTML and Python', 2], 'app.py', FLASK],
  [[GUIDE, 'Vite and Express', 2], 'server.js', 'npm install express@5.3.0; node server.js'],
  [[GUIDE, 'Next.js', 2], 'chat-token/route.js', 'node route-host.js'],
  [['custom-ui.md', 'Add a Go backend', 0], 'app.go', 'go run app.go'],
];
/** The reader's login code, and a host for route handlers. add-chat-hosts.full.test.ts runs the real Next.js. */
const BACKEND_FILES = {
  'package.json': '{"type": "module"}',
  'auth.js': `export const getSignedInUser = () => ({ id: 'alice', name: 'Alice' });`,
  'auth.py': `import types\ndef get_signed_in_user(request): return types.SimpleNamespace(id="alice", name="Alice")`,
  'route-host.js': `import { createServer } from 'node:http';
    import { POST } from './chat-token/route.js';
    createServer(async (body, response) => {
      const { method, headers, url } = body;
      if (method !== 'POST') return response.end();
      const result = await POST(new Request('http://localhost' + url, { method, headers, body, duplex: 'half' }))
        // A page can close in the middle of its request.
        .catch((error) => new Response(String(error), { status: 500 }));
      response.writeHead(result.status).end(await result.text());
    }).listen(process.env.PORT, 'localhost');`,
};

describe('the examples in the manual', function () {
  this.timeout(400_000);
  const guide = new GuideFixture({ PARLEY_SIGNUP: 'open', PARLEY_ACCESS_TOKEN_TTL_MS: '4000' });
  let browser: Browser;
  let backend: Backend;
  let vite: ViteDevServer;
  let page: Page;
  let errors: string[];

  const read = ([file, heading, block]: Source): string =>
    guide.readCode(file, heading)[block] ?? assert.fail(`${heading} has no block ${block}`);
  const getUrl = (path: string): string =>
    `http://localhost:${vite.config.server.port}/${path}?user=alice`;

  function writePage(name: string, code: string): void {
    if (code.startsWith('<')) return guide.write(`site/${name}.html`, code);
    guide.write(`site/${name}.jsx`, code);
    guide.write(
      `site/${name}.html`,
      `<!doctype html><main></main><script type="module">
      import { createElement as h, StrictMode, version } from 'react';
      import { createRoot } from 'react-dom/client';
      import App from './${name}.jsx';
      if (!version.startsWith('18.')) throw new Error('React ' + version);
      createRoot(document.querySelector('main')).render(h(StrictMode, null, h(App)));
      </script>`,
    );
  }

  async function writeConnectPage(): Promise<void> {
    const blocks = guide.readCode('protocol.md');
    const at = blocks.findIndex((code) => code.startsWith('npx buf generate'));
    await guide.run(`${blocks[at]?.trim()} --output '${guide.home}/site'`);
    writePage(
      'connect',
      `<script type="module">
      window.getToken = () => tokens.accessToken;
      window.note = (text) => messages.send({ to: 'direct:' + tokens.userId, body: { message: { text: { body: text } } } });
      ${blocks[at + 1]}</script>`,
    );
  }

  before(async () => {
    [browser, backend] = await Promise.all([openBrowser(), guide.start()]);
    await backend.call('PUT users/alice', { name: 'Alice' });
    await backend.call('PUT conversations/help-alice', { name: 'Help' });
    symlinkSync(join(ROOT, 'node_modules'), join(guide.home, 'node_modules'));
    for (const [name, code] of Object.entries(BACKEND_FILES)) guide.write(`backend/${name}`, code);
    for (const [name, source] of Object.entries(PAGES)) writePage(name, read(source));
    await writeConnectPage();
    guide.write('site/vite.config.mjs', read([GUIDE, 'Develop with Vite', 0]));
    vite = await createServer({
      root: join(guide.home, 'site'),
      cacheDir: join(guide.home, 'site/node_modules/.vite'),
      configLoader: 'native',
      logLevel: 'error',
      resolve: { alias: REACT_18 },
      // Vite does this by itself for an installed package, but not for a linked package.
      optimizeDeps: { include: ['@parley/react'] },
      server: { watch: null },
    });
    await vite.listen();
  });
  beforeEach(async () => {
    [page, errors] = [await browser.newPage(), []];
    page.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', ({ message }) => errors.push(message));
    page.on(
      'console',
      (line) => /^(Warning|Parley): /.test(line.text()) && errors.push(line.text()),
    );
  });
  afterEach(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  after(async () => {
    await browser.close();
    await Promise.all([vite?.close(), guide.stop()]);
  });

  for (const [source, file, command] of BACKENDS.slice(
    0,
    process.env['ALL_GUIDE_BACKENDS'] ? undefined : 1,
  ))
    describe(`${file} in “${source[1]}”`, () => {
      before(async () => {
        await backend.call('PUT conversations/order-42', {
          name: 'Order 42',
          members: [{ user: 'alice' }],
        });
        guide.write(`backend/${file}`, read(source));
        const env = `PORT=${new URL(guide.origin).port} CHAT_URL=${guide.server.url} CHAT_TOKEN=$SERVICE_TOKEN`;
        await guide.serve('backend', `export ${env}\n${command}`);
      });

      for (const name of Object.keys(PAGES))
        it(`lets the ${name} page send a message`, async () => {
          await page.goto(getUrl(`${name}.html`));
          if (name === 'bubble') await page.getByRole('button', { name: 'Support' }).click();
          else if (name !== 'custom') await openFromList(page, 'Order 42');
          const text = `From ${name} through ${source.join()}`;
          await page.getByRole('textbox').fill(text);
          await page.keyboard.press('Enter');
          await waitFor(async () =>
            JSON.stringify(await backend.call('GET conversations/order-42/messages')).includes(
              text,
            ),
          );
        });

      it('issues tokens to a user who is banned from its conversation', async () => {
        const bans = ['order-42', 'help-alice'].map((key) => `conversations/${key}/bans/alice`);
        for (const ban of bans) await backend.call(`PUT ${ban}`, {});
        const response = await page.request.post(getUrl('chat-token'), { data: { device: 'tab' } });
        for (const ban of bans) await backend.call(`DELETE ${ban}`);
        assert.match(await response.text(), /accessToken/);
      });
    });

  it('keeps the Connect-web loop running when its token expires, online and offline', async () => {
    const lines: string[] = [];
    page.on('console', (line) => lines.push(line.text()));
    const waitForExpiry = (getToken: () => Promise<string>): Promise<unknown> =>
      waitFor(async () => {
        const headers = { authorization: `Bearer ${await getToken()}` };
        return (
          await (await fetch(`${guide.server.url}/v1/conversations`, { headers })).text()
        ).includes('TOKEN_EXPIRED');
      }, 'the token to expire');
    // A note that is sent between two streams is not a live row.
    const waitForEcho = (text: string): Promise<unknown> =>
      waitFor(
        async () => {
          await page.evaluate(`note('${text}').then(() => {}, console.warn)`);
          return lines.includes(text);
        },
        () => lines.join('\n'),
      );
    await page.goto(getUrl('connect.html'));
    await waitFor(
      () => lines.includes('A note to myself'),
      () => lines.join('\n'),
    );
    const first = page.evaluate<string>('getToken()');
    await waitForExpiry(() => first);
    await waitForEcho('Renewed');
    await page.route(`${guide.server.url}/**`, (route) => route.abort());
    await waitForExpiry(() => page.evaluate('getToken()'));
    await Promise.all([page.waitForResponse(/SessionService\/Stream/), page.unrouteAll()]);
    await waitForEcho('Reconnected');
  });

  it('match their copies, which the type checker reads', () => {
    const readCopy = (name: string): string =>
      readFileSync(new URL(`components/gallery/${name}.tsx`, import.meta.url), 'utf8')
        .replace(/.*\n/, '')
        .trim();
    assert.equal(readCopy('guide-app'), readBlocks(GUIDE, 'Vite and Express')[1]?.trim());
    assert.equal(readCopy('guide-element'), readBlocks('chat-element.md', 'TypeScript')[0]?.trim());
  });
});
