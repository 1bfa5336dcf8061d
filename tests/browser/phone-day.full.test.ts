// @requires chromium webkit xvfb postfix openssl root
// @covers services/push/email clients/web/src/pages clients/web/src/status clients/web/src/account
/** A new colleague's first day on a phone, with Postfix. If SCREENSHOTS names a folder, it receives every screen. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type Client, type Conversation, createChannel, createClient } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MailServer } from '../providers/mail-server.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { call, type Caller, logIn } from './api.ts';
import { openAndroid, openIPhone } from './phones.ts';
import { RunningServer } from './running-server.ts';
import { PASSWORD } from './user-actions.ts';
import type { WebDriverPage } from './webdriver.ts';
import { PseudoLocale } from './pseudo-locale.ts';

const SCREENSHOTS = process.env['SCREENSHOTS'];
const CHANNELS =
  'alerts billing books cycling design events finance hiring incidents legal lunch marketing music office product random releases sales support'.split(
    ' ',
  );
const PHONES = [
  { engine: 'Chromium', name: 'Ana', open: openAndroid, step: 'Install' },
  { engine: 'WebKit', name: 'Ida', open: openIPhone, step: 'then Add to Home Screen' },
];

describe('a day on a phone', () => {
  const mail = new MailServer(['ana', 'ida']);
  const server = new RunningServer((url) => ({
    ...mail.settings,
    PARLEY_PUBLIC_URL: url,
    PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
  }));
  const channels: Conversation[] = [];
  let admin: Caller;
  let ben: Client;

  before(async () => {
    await mail.start();
    await server.start();
    const code = await waitFor(() => /\/setup#([\w-]+)/.exec(server.log)?.[1], 'a setup link');
    await call(`POST ${server.url}/v1/setup`, {
      ...{ code, username: 'ben', displayName: 'Ben Quist', password: PASSWORD },
      ...{ name: 'Harbor', signup: 'invite', workspaceType: 'team' },
    });
    admin = await logIn(server.url, 'ben');
    ben = createClient({
      url: server.url,
      credential: async () => admin,
      transports: [await nodeWebSocket()],
    });
    await ben.start();
    await post(await createChannel(ben, { name: 'general', isDefault: true }), 'Welcome aboard!');
    for (const name of CHANNELS) channels.push(await createChannel(ben, { name }));
  });
  after(() => Promise.all([ben?.stop(), server.stop(), mail.stop()]));

  for (const { engine, name, open, step } of PHONES)
    describe(`in ${engine}`, function () {
      // Stop at the first failure, because each test depends on the previous one.
      this.bail(true);
      const address = `${name.toLowerCase()}@example.org`;
      let close: (() => Promise<void>) | undefined;
      let page: WebDriverPage;
      let user: RestUser;
      let dm: Conversation;
      let links: readonly string[];
      let screens = 0;
      const pseudoLocale = new PseudoLocale();

      const press = (label: string): Promise<void> => page.tap('button', label);
      const waitForTitle = (title: string): Promise<unknown> =>
        page.waitForResult(
          () => document.title,
          (shown) => shown.startsWith(title),
        );
      async function checkScreen(screen: string): Promise<void> {
        if (SCREENSHOTS !== undefined) {
          await page.waitForResult(isAnimating, (isBusy) => !isBusy);
          writeFileSync(
            `${SCREENSHOTS}/${engine}-${String(++screens).padStart(2, '0')}-${screen}.png`,
            await page.screenshot(),
          );
        }
        const size = await page.evaluate(() => [document.documentElement.scrollWidth, innerHeight]);
        assert.deepEqual(size, [390, 844], screen);
        await pseudoLocale.check(screen);
      }

      before(async () => {
        page = await open((fn) => (close = fn), pseudoLocale);
      });
      afterEach(async function () {
        if (this.currentTest?.isFailed() === true) await checkScreen('failure');
      });
      after(() => close?.());

      it('signs up from an emailed invitation, and lands in the default channel', async () => {
        await call(
          `POST ${server.url}/parley.admin.v1.AdminService/MailInvites`,
          { emails: [address] },
          admin.token,
        );
        await page.goto((await mail.waitForLink(address)).href);
        await page.type('[name=displayName]', name);
        await page.type('[name=password]', PASSWORD);
        await checkScreen('sign-up');
        await press('Create account');
        const findCode = () =>
          mail
            .read(address)
            .map(({ text }) => /^ {4}(\d{6})\r?$/m.exec(text)?.[1])
            .findLast(Boolean);
        await waitFor(() => mail.read(address).length > 1, 'the email with the code');
        await page.type('[autocomplete=one-time-code]', await waitFor(findCode, 'the code'));
        await press('Continue');
        await page.see('.row .text', 'Welcome aboard!');
        user = Object.assign(new RestUser(server.url, name), await logIn(server.url, name));
      });

      it('reads the first-run card', async () => {
        await page.see('.ask');
        await checkScreen('landing');
        await press('Set up');
        await page.see('.device-setup', step);
        await checkScreen('first-run');
        await press('Close');
        await press('Not now');
      });

      it('notices a DM below twenty channels', async () => {
        for (const channel of channels) await channel.members.add([user.userId]);
        dm = ben.direct(user.userId);
        await post(dm, 'Can you review the launch plan today?');
        await waitForTitle('(1)');
        await checkScreen('dm-arrives');
        await press('Back to conversations');
        await page.see('button', '1 unread below');
        await page.see('[data-view=dms]', '1');
        await checkScreen('channels');
      });

      it('reacts and replies in Unread', async () => {
        await page.tap('[data-view=unread]');
        await page.tap('[data-unread-in] .text', 'launch plan', 'contextmenu');
        await page.see('[role=menu]');
        await checkScreen('menu');
        await press('👍');
        await page.see('[data-reaction]');
        await page.tap('.excerpt-reply');
        await page.type('[data-unread-in] textarea', 'Yes, after lunch');
        await checkScreen('reply');
        await page.tap('.composer .send');
        await waitForTitle('Harbor');
        const read = async () =>
          JSON.stringify(await user.request('GET', `/v1/conversations/${dm.id}/messages`));
        await waitFor(async () => /^(?=.*👍).*after lunch/.test(await read()), 'the reply');
        await checkScreen('replied');
      });

      it('sets a reminder, and finds it in Later', async () => {
        await page.type('[data-unread-in] textarea', '/remind me in 0.05 minutes to read the plan');
        await page.tap('.composer .send');
        await waitForTitle('(1)');
        await checkScreen('reminder');
        await page.tap('[data-view=later]');
        await page.see('.due-reminders li', 'read the plan');
        await checkScreen('later');
        await press('Done');
        await waitForTitle('Harbor');
      });

      it('goes away, and follows the email to the missed message', async () => {
        await page.goto('about:blank');
        await post(dm, 'The launch has moved to Friday');
        const email = await waitFor(
          () => mail.read(address).find(({ text }) => text.includes('moved to Friday')),
          'the email',
          { intervalMs: 500 },
        );
        assert.match(email.headers, /^Subject: \[Harbor\] 1 unread message: Ben Quist/m);
        links = email.text.match(/http\S+/g) ?? [];
        await page.goto(links[0] ?? '');
        await page.see('.row .text', 'moved to Friday');
        await waitFor(async () => {
          const { me } = await user.request('GET', `/v1/conversations/${dm.id}`);
          return !(me as { unreadCount?: number }).unreadCount;
        }, 'the read marker');
        await checkScreen('missed-message');
      });

      it('unsubscribes', async () => {
        await page.goto(links.at(-1) ?? '');
        await checkScreen('unsubscribe');
        await press('Unsubscribe');
        await page.see('h1', 'You’re unsubscribed');
        await checkScreen('unsubscribed');
        assert.equal((await user.request('GET', '/v1/notification-settings'))['emailOff'], true);
      });

      // WebDriver cannot replace the catalogs.
      if (engine === 'Chromium')
        it('shows no untranslated or clipped text in a pseudo-locale', () =>
          assert.deepEqual(pseudoLocale.listProblems(), []));
    });
});

async function post(to: Conversation, body: string): Promise<void> {
  await to.send({ text: { body } }).accepted;
}

/** Runs in the page. */
function isAnimating(): boolean {
  return document
    .getAnimations()
    .some(
      ({ playState, effect }) => playState === 'running' && effect?.getTiming().iterations === 1,
    );
}
