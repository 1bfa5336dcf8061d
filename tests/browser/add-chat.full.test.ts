// @requires chromium go
// @covers docs/build/custom-ui services/backend/server-api clients/sdk/src/app-login
/**
 * Runs the code in docs/build/custom-ui.md. The same server then tests the SDK and the web client with an application's
 * users and groups.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { connectUser, type Tokens } from '@parley/sdk';
import { SignJWT } from 'jose';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ROOT } from '../manual/blocks.ts';
import type { Backend } from '../system/server-api/backend.ts';
import { openBrowser } from './browser.ts';
import { GuideFixture } from './guide-fixture.ts';
import { LIGHT_DEVICE, openFromList, send } from './user-actions.ts';

describe('adding chat to an app', () => {
  const guide = new GuideFixture({ PARLEY_ACCESS_TOKEN_TTL_MS: '6000' });
  const { server } = guide;
  const jwtSecret = randomUUID();
  let browser: Browser;
  let backend: Backend;

  before(async () => {
    [browser, backend] = await Promise.all([openBrowser(), guide.start()]);
    const jwt = { issuer: 'my-app', audience: 'parley', secret: jwtSecret };
    await backend.call('PATCH application', { jwt });
  });
  after(() => Promise.all([browser.close(), guide.stop()]));

  it('gets two users chatting with a custom page and a Go backend', async () => {
    const [setup = '', html = '', go = ''] = guide.readCode('custom-ui.md');
    await guide.run(setup);
    guide.write('custom-chat/public/index.html', html);
    guide.write('custom-chat/app.go', go);
    await guide.serve('custom-chat', 'go run app.go');
    const context = await browser.newContext();
    const open = async (user: string): Promise<Page> => {
      const page = await context.newPage();
      await page.goto(`${guide.origin}/?user=${user}`);
      return page;
    };
    const [alice, bob] = [await open('alice'), await open('bob')];
    const text = '<b>Hello</b>';
    for (const page of [alice, bob]) {
      await page.getByLabel('Message').fill(text);
      await page.keyboard.press('Enter');
    }
    await bob.getByText(`Alice: ${text}`).waitFor();
    await alice.getByText(`Bob: ${text}`).waitFor();
    await bob.goto(`${guide.origin}/?user=nobody`);
    await bob.getByText('signed out').waitFor();
    await context.close();
  });

  const signJwt = (audience: string): Promise<string> =>
    new SignJWT({ sub: 'carol', iss: 'my-app', aud: audience })
      .setProtectedHeader({ alg: 'HS256' })
      .setIssuedAt()
      .setExpirationTime('5m')
      .sign(Buffer.from(jwtSecret));

  it('signs in with a JWT, renews it, follows custom data and stops when revoked', async () => {
    await backend.call('PUT users/carol', { name: 'Carol', custom: { plan: 'pro' } });
    let calls = 0;
    const tokenProvider = (): Promise<string> => {
      calls += 1;
      return signJwt('parley');
    };
    const client = await connectUser({ url: server.url, application: 'my-app', tokenProvider });
    try {
      await waitFor(() => client.me.get().custom?.['plan'] === 'pro');
      const list = client.conversations({ filter: 'all' });
      for (const status of ['open', 'solved']) {
        await backend.call('PUT conversations/ticket', {
          name: 'Ticket',
          custom: { status },
          members: [{ user: 'carol' }],
        });
        await waitFor(() => list.get().rows[0]?.custom?.['status'] === status);
      }
      await waitFor(() => calls > 2);
      assert.equal((await client.devices.sessions()).length, 1);
      const signedOut = new Promise((resolve) => client.on('signedOut', resolve));
      // Disabling revokes the session, and also keeps a renewal that is in flight from starting a new one.
      await backend.call('PUT users/carol', { disabled: true });
      await signedOut;
      assert.equal(client.connection.get().phase, 'stopped');
    } finally {
      await client.stop();
    }
  });

  it('reports why a JWT was rejected', async () => {
    const tokenProvider = (): Promise<string> => signJwt('another-service');
    await assert.rejects(
      connectUser({ url: server.url, application: 'my-app', tokenProvider }),
      /aud/,
    );
  });

  async function openWebClient(tokens: Tokens): Promise<Page> {
    const page = await browser.newPage(LIGHT_DEVICE);
    const session = JSON.stringify({ ...tokens, expireTimeMs: 0 });
    await page.addInitScript((value) => localStorage.setItem('parley.session', value), session);
    await page.goto(server.url);
    return page;
  }

  it('shows system messages, external avatars, mutes and bans in the web client', async () => {
    const avatarUrl = `${guide.origin}/erin.png`;
    await backend.call('PUT users/dave', { name: 'Dave' });
    await backend.call('PUT users/erin', { name: 'Erin Fox', avatarUrl });
    const members = [{ user: 'dave' }, { user: 'erin' }];
    await backend.call('PUT conversations/support', { name: 'Support', members });
    for (const [sender, text] of [
      ['', 'Your order has shipped.'],
      ['erin', 'Thanks'],
    ])
      await backend.call('POST messages', {
        conversation: 'support',
        sender,
        text,
        idempotencyKey: text,
      });
    const tokens = await backend.call<Tokens>('POST users/dave/tokens', {
      device: 'web',
      refreshable: true,
    });
    const page = await openWebClient(tokens);
    await openFromList(page, 'Support');
    await page.getByText('This chat was created').waitFor();
    await page.locator('article', { hasText: 'has shipped' }).getByText('System').first().waitFor();
    await page.locator('article .flag:not(:has(img))', { hasText: 'EF' }).waitFor();

    await backend.call('PUT conversations/support/mutes/dave', { untilMs: Date.now() + 3_600_000 });
    await send(page, 'Hello');
    await page.getByText('A moderator muted you until').first().waitFor();
    await backend.call('PUT conversations/support/bans/erin', {});
    await page.getByText('Erin Fox was removed').first().waitFor();
  });

  it('lets an admitted agent reply, see a file and press a system button in the web client', async () => {
    const runParley = (...args: string[]): Promise<{ stdout: string }> =>
      promisify(execFile)(
        process.execPath,
        ['tools/parley.ts', '--data-dir', server.dataDir, ...args],
        { cwd: ROOT },
      );
    const { password } = JSON.parse(
      (await runParley('user', 'create', 'agent', '--json')).stdout,
    ) as { password: string };
    await runParley('app', 'admit', 'my-app', 'agent');
    const response = await fetch(`${server.url}/v1/auth/login`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ username: 'agent', password }),
    });
    const { tokens } = (await response.json()) as { tokens: Tokens };
    await backend.call('PUT users/fay', { name: 'Fay' });
    const users = ['fay', `parley:${tokens.userId}`];
    const { conversationId } = await backend.call<{ conversationId: string }>(
      'POST conversations:direct',
      { users },
    );
    const conversation = `parley:${conversationId}`;
    const file = { name: 'invoice.txt', mimeType: 'text/plain' };
    const { mediaId } = await backend.call('POST files', { ...file, data: btoa('Paid') });
    const message = {
      text: { body: 'Refund this order?' },
      attachments: [{ ...file, mediaId, sizeBytes: 4 }],
      buttons: [{ buttons: [{ id: 'approve', label: 'Approve' }] }],
    };
    await backend.call('POST messages', { conversation, body: { message } });

    const page = await openWebClient(tokens);
    await openFromList(page, 'Fay');
    await page.locator('article .speaker', { hasText: 'System' }).waitFor();
    await page.locator('article').getByText('invoice').first().waitFor();
    await page.getByRole('button', { name: 'Approve' }).click();
    const reader = await runParley(
      'token',
      'create',
      '--app=my-app',
      '--name=events',
      '--scope=events:read',
    );
    await waitFor(async () => {
      const headers = { authorization: `Bearer ${reader.stdout.trim()}` };
      const events = await fetch(`${server.url}/v1/events/action-events?group=test&from=earliest`, {
        headers,
      });
      return (await events.text()).includes('approve');
    });
    await send(page, 'Refunded');
    await waitFor(async () =>
      JSON.stringify(await backend.call(`GET conversations/${conversation}/messages`)).includes(
        'Refunded',
      ),
    );
  });
});
