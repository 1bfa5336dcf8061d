// @requires chromium
// @covers clients/sdk/src/app-login clients/sdk/src/connection gateways/http api/policy api/roles
/** Runs `connectUser` in a page on another origin: connection problems, permissions, transports and tabs. */
import assert from 'node:assert/strict';
import { SignJWT } from 'jose';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openBrowser } from './browser.ts';
import { HostSite } from './host-site.ts';

const SCRIPT = `
import { clientPermissions, connectionProblem, connectUser, sharedTabs } from '@parley/sdk';
import { indexedDbFiles, mediaFiles } from '@parley/sdk/media';

window.start = async ({ user = 'ana', token, ...options }) => {
  window.token = token;
  const client = await connectUser({
    ...options,
    tabs: sharedTabs(),
    media: (userId) => (window.files = mediaFiles({ shelf: indexedDbFiles('files-' + userId) })),
    async tokenProvider({ device }) {
      if (window.token === 'throw') throw new Error('HTTP 502');
      if (typeof window.token === 'string' || window.token === null) return window.token;
      const response = await fetch('/chat-token?' + new URLSearchParams({ user, device }));
      return { ...(await response.json()), ...window.token };
    },
  }).catch((error) => void (window.problem = { get: () => error }));
  if (client) Object.assign(window, { client, problem: connectionProblem(client), permissions: clientPermissions(client) });
};
window.describeProblem = () => problem.get() ? problem.get().kind + ': ' + problem.get().message : 'none';
`;
const JWT = { issuer: 'shop', audience: 'parley', secret: 's'.repeat(40) };
const LIVE = "client.connection.get().phase === 'live'";

describe('connectUser on another origin', function () {
  this.timeout(180_000);
  const site = new HostSite();
  let browser: Browser;
  let url = '';

  async function start(options: object, page?: Page, origin = site.url): Promise<Page> {
    const tab = page ?? (await (await browser.newContext()).newPage());
    await tab.goto(origin);
    await tab.evaluate(`start(${JSON.stringify({ url, ...options })})`);
    return tab;
  }

  async function waitForProblem(page: Page, expected: RegExp): Promise<void> {
    let seen = '';
    await waitFor(
      async () => expected.test((seen = await page.evaluate('describeProblem()'))),
      () => `${expected}, but saw ${seen}`,
      { timeoutMs: 45_000 },
    );
  }

  before(async () => {
    [browser] = await Promise.all([openBrowser(), site.start(SCRIPT)]);
    url = site.parley.server.url;
    await site.shop.update({ jwt: JWT });
    await site.createGroup('order', 'order', ['ana', 'bo']);
    await site.createGroup('help', 'support', ['ana']);
  });
  afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
  after(() => Promise.all([browser.close(), site.stop()]));

  for (const transport of ['websocket', 'long-poll', 'connect']) {
    const transports = [transport];

    it(`names a wrong URL, a denied origin and a rejected token over ${transport}`, async () => {
      const page = await start({ transports, url: `${url}/` });
      await page.waitForFunction(LIVE);
      await waitForProblem(page, /^none$/);
      for (const [wrong, expected] of [
        [site.deadUrl, /^unreachable: .*nothing responds/],
        [site.url, /^wrong-url: .*not from Parley/],
        [site.deniedUrl, /^wrong-url: .*not from Parley/],
        [`${url}/v1`, new RegExp(`^wrong-url: .*Parley is at ${url}:`)],
        [`${url}/chat/`, new RegExp(`^wrong-url: .*Parley is at ${url}:`)],
        [new URL(url).host, /^wrong-url: .*must start with http/],
        [`${url}x`, /^wrong-url: .*not a valid URL/],
      ] as const)
        await waitForProblem(await start({ transports, url: wrong }, page), expected);
      await start({ transports }, page, site.deniedUrl);
      await waitForProblem(page, new RegExp(`^origin: .*ALLOWED_ORIGINS=${site.deniedUrl} `));
      await start({ transports, token: { accessToken: 'forged' } }, page);
      await waitForProblem(page, /^token: .*TOKEN_INVALID/);
    });

    it(`reports an offline period and a failing renewal over ${transport}, and recovers`, async () => {
      const page = await start({ transports, token: { expiresInMs: 500 } });
      await page.waitForFunction(LIVE);
      await page.context().setOffline(true);
      await waitForProblem(page, /^offline: /);
      await page.evaluate("token = 'throw'");
      await deliberatePause(500, 'the token expires while the device is offline');
      await page.context().setOffline(false);
      await waitForProblem(page, /^token-provider: .*HTTP 502/);
      await page.evaluate("token = undefined; dispatchEvent(new Event('online'))");
      await waitForProblem(page, /^none$/);
    });
  }

  it('explains why the first token could not be obtained', async () => {
    const sign = (expires: string): Promise<string> =>
      new SignJWT({ sub: 'ana', iss: JWT.issuer, aud: JWT.audience })
        .setProtectedHeader({ alg: 'HS256' })
        .setIssuedAt('-2h')
        .setExpirationTime(expires)
        .sign(Buffer.from(JWT.secret));
    const [expired, token] = [await sign('-1h'), await sign('1h')];
    const application = 'shop';
    const page = await start({ token: 'throw' });
    await waitForProblem(page, /^token-provider: .*HTTP 502/);
    await waitForProblem(await start({ token: null }, page), /^signed-out: /);
    await waitForProblem(await start({ application, token: expired }, page), /^token: .*expired/);
    await start({ application, token, url: `${url}/chat` }, page);
    await waitForProblem(page, /^wrong-url: /);
    await waitForProblem(await start({ application, token }, page, site.deniedUrl), /^origin: /);
  });

  it('follows changes to the policy and to the role, in every tab', async () => {
    const first = await start({});
    await first.waitForFunction(LIVE);
    const tabs = [first, await start({}, await first.context().newPage())];
    const waitForUploads = async (expected: string): Promise<void> => {
      for (const tab of tabs) {
        await tab.evaluate(
          "Promise.all(['order', 'help'].map((key) => client.openConversation(key))).then((all) => void (window.chats = all))",
        );
        await tab.waitForFunction(
          `[undefined, ...chats].map((chat) => permissions.get().allows('upload', chat?.info.get())).join() === '${expected}'`,
        );
      }
    };
    await waitForUploads('false,false,false');
    const grants = [
      { role: '*', conversationType: 'order', permissions: ['upload'] },
      { role: 'seller', conversationType: '*', permissions: ['upload'] },
    ];
    await site.shop.update({ policy: { grants } });
    await waitForUploads('true,true,false');
    await site.shop.backend.call('PUT users/ana', { role: 'seller' });
    await waitForUploads('true,true,true');
    await site.shop.grant('call');
    await waitForUploads('false,false,false');
    const staff = await site.parley.createStaff('agent');
    assert.deepEqual(await staff.call('GET /v1/permissions'), {});
  });

  it('uploads over Connect from a second tab, which shares the connection of the first', async () => {
    await site.shop.grant('upload');
    const transports = ['connect'];
    const first = await start({ transports });
    await first.waitForFunction(LIVE);
    const second = await first.context().newPage();
    const paths: string[] = [];
    second.on('request', (request) => paths.push(request.url()));
    await start({ transports }, second);
    const bo = await start({ transports, user: 'bo' });
    await second.evaluate(`client.openConversation('order').then((chat) =>
      chat.send({ text: { body: 'Receipt' } }, { files: [{ blob: new Blob(['paid']) }] }).accepted)`);
    await bo.evaluate(
      "client.openConversation('order').then((chat) => void (window.timeline = chat.timeline('latest'), window.chat = chat))",
    );
    await bo.waitForFunction(
      'window.row = timeline.get().rows.find((row) => row.content?.attachments?.length)',
    );
    const text = await bo.evaluate(
      'files.open(row.content.attachments[0], { conversationId: chat.id, sequence: row.sequence }).then((blob) => blob.text())',
    );
    assert.equal(text, 'paid');
    for (const tab of [first, second])
      assert.equal(
        await tab.evaluate(
          '(({ transport, readOnly }) => [transport, readOnly].join())(client.connection.get())',
        ),
        'connect,false',
      );
    assert.deepEqual(
      paths.filter((path) => path.startsWith(url)),
      [],
    );
  });

  it('reports a server that stops as offline, not as a wrong URL', async () => {
    const page = await start({});
    await page.waitForFunction(LIVE);
    await site.parley.server.kill();
    await waitForProblem(page, /^offline: /);
  });
});
