// @requires chromium coturn
// @covers clients/web/src/calls clients/sdk/src/calls services/team/calls
/** Calls between two Chromium instances with fake devices (R243). */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Browser, Locator } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Coturn } from '../harness/peers/coturn.ts';
import { type Json, RestUser } from '../harness/users/rest-user.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { openBrowser } from './browser.ts';
import {
  type CallUser,
  closeCallUsers,
  createCallUser,
  press,
  readStatistics,
  waitForMedia,
} from './call-actions.ts';
import { chooseWorkspaceLayout, openWorkspaceSettings } from './layout.ts';
import { RunningServer } from './running-server.ts';
import {
  getComposer,
  openDirect,
  openFromList,
  PASSWORD,
  pageErrors,
  send,
  waitForReady,
} from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('calls', function () {
  this.bail(true);
  const settings = {};
  const server = new RunningServer(settings);
  const coturn = new Coturn();
  const signals: string[] = [];
  let signalsToDrop = 0;
  let browsers: Browser[] = [];
  let ana: CallUser;
  let bo: CallUser;

  before(async () => {
    const [first, second] = await Promise.all([
      openBrowser(),
      openBrowser(),
      server.start(),
      coturn.start(),
    ]);
    browsers = [first, second];
    ana = await createCallUser(first, () => server.url, 'Ana Ray');
    bo = await createCallUser(second, () => server.url, 'Bo Lind');
    await bo.page.setViewportSize({ width: 390, height: 780 });
    await bo.page.routeWebSocket(/./, (socket) =>
      socket.connectToServer().onMessage((message) => {
        const text = String(message);
        if (!text.includes('callSignal')) return socket.send(message);
        signals.push(text);
        socket.send(signalsToDrop-- > 0 ? text.replaceAll('callSignal', 'lost') : message);
      }),
    );
    await bo.page.reload();
    await openDirect(ana.page, bo.username);
  });
  after(async () => {
    await closeCallUsers();
    await Promise.all([server.stop(), coturn.stop(), ...browsers.map((each) => each.close())]);
  });

  it('shows a missed call and a declined call', async () => {
    await press(ana, 'Video call');
    await bo.page.getByText('Video call from Ana Ray').waitFor();
    await checkAccessibility(bo.page, 'incoming call');
    await press(ana, 'Hang up');
    await bo.page.locator('.list-row', { hasText: 'Missed video call' }).waitFor();
    await openFromList(bo.page, 'Ana Ray');
    await press(ana, 'Voice call');
    await press(bo, 'Decline');
    await ana.page.getByRole('dialog').getByText('Call declined').waitFor();
    await checkAccessibility(ana.page, 'declined call');
    await press(ana, 'Close');
    await ana.page.locator('.call-card', { hasText: 'Unanswered video call' }).waitFor();
    await ana.page.locator('.call-card', { hasText: 'Your call was declined' }).waitFor();
    await bo.page.locator('.call-card', { hasText: 'You declined the call' }).waitFor();
  });

  it('deletes the start message if the caller hangs up before the call starts', async () => {
    await ana.page.evaluate(() => {
      // oxlint-disable-next-line typescript/unbound-method -- it is called with its receiver below
      const { send } = WebSocket.prototype;
      WebSocket.prototype.send = function (data) {
        send.call(this, data);
        if (typeof data !== 'string' || !data.includes('Started a voice call')) return;
        WebSocket.prototype.send = send;
        queueMicrotask(() =>
          document.querySelector<HTMLElement>('[aria-label="Hang up"]')?.click(),
        );
      };
    });
    await press(ana, 'Voice call');
    await bo.page
      .getByText(/deleted/i)
      .first()
      .waitFor({ state: 'attached' });
  });

  it('exchanges audio and video directly with no setup, although signals are lost', async () => {
    signalsToDrop = 4;
    await press(ana, 'Video call');
    await press(bo, 'Answer');
    await waitForMedia([ana, bo], 'direct');
    assert.match(signals.join(), /fingerprint/);
    await bo.page.waitForFunction(() => document.querySelector('audio')?.paused === false);
  });

  it('mutes, changes the microphone, shares the screen and minimizes', async () => {
    await press(ana, 'Mute');
    await bo.page.getByRole('img', { name: 'Muted' }).waitFor();
    await checkAccessibility(bo.page, 'video call');
    await press(ana, 'Choose devices');
    const microphone = ana.page.getByRole('combobox', { name: 'Microphone' });
    const chosen = await microphone.locator('option').last().getAttribute('value');
    await microphone.selectOption(chosen);
    await waitFor(async () => (await microphone.inputValue()) === chosen);
    await checkAccessibility(ana.page, 'call devices');
    await press(ana, 'Unmute');
    await press(ana, 'Turn off camera');
    await bo.page.locator('.call-tile[data-video=off]').waitFor();
    await press(ana, 'Share screen');
    await bo.page.locator('.call-tile[data-video=screen]').waitFor();
    await bo.page.goBack();
    await bo.page.getByRole('button', { name: 'Return to call' }).waitFor();
    await checkAccessibility(bo.page, 'minimized call');
    await waitForMedia([ana, bo], 'direct');
  });

  it('continues when the user opens another tab, and restarts ICE after a network change', async () => {
    const tab = await ana.device.context.newPage();
    await tab.goto('/');
    await waitForReady(tab);
    for (const { page } of [ana, bo]) {
      const readUsername = async (): Promise<unknown> =>
        (await page.evaluate(readStatistics))[0]?.iceUsername;
      const previous = await readUsername();
      await page.evaluate(() => dispatchEvent(new Event('online')));
      await waitFor(async () => (await readUsername()) !== previous, 'an ICE restart');
      await waitForMedia([ana, bo], 'direct');
    }
    await tab.close();
  });

  it('records its end, and closes the connections', async () => {
    await press(ana, 'Stop sharing');
    await bo.page.getByRole('button', { name: 'Return to call' }).click();
    await bo.page.locator('.call-tile[data-video=off]').waitFor();
    await press(ana, 'Hang up');
    await bo.page.locator('.call-card', { hasText: /Call ended · \d+:\d\d/ }).waitFor();
    await waitFor(async () => (await bo.page.evaluate(readStatistics)).length === 0);
  });

  it('exchanges audio and video only through coturn, with encrypted signals', async () => {
    await server.kill();
    Object.assign(settings, coturn.relayOnlySettings);
    await server.start();
    await Promise.all([ana.page.reload(), bo.page.reload()]);
    await press(ana, 'Details');
    await press(ana, 'Turn on encryption');
    await press(ana, 'Turn on');
    await bo.page
      .getByText('Ana Ray turned on end-to-end encryption')
      .first()
      .waitFor({ state: 'attached' });
    await ana.page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    signals.length = 0;
    await press(ana, 'Video call');
    await press(bo, 'Answer');
    await waitForMedia([ana, bo], 'relay');
    await bo.page.locator('.call-lock').waitFor();
    assert.ok(signals.length > 0);
    assert.doesNotMatch(signals.join(), /fingerprint|candidate/);
  });

  it('records the end when a participant reloads the page', async () => {
    // Bo's socket is routed through Playwright, which may not forward frames from a closing page.
    ana.page.once('dialog', (dialog) => void dialog.accept());
    await ana.page.reload();
    await bo.page.locator('dialog.call').waitFor({ state: 'detached' });
    await bo.page.locator('.call-card', { hasText: 'Call ended' }).nth(1).waitFor();
  });

  it('answers again after a denied microphone, and explains a blocked camera and an unreachable relay', async () => {
    await coturn.stop();
    await bo.page.evaluate(() => {
      const { mediaDevices } = navigator;
      const capture = mediaDevices.getUserMedia.bind(mediaDevices);
      let audioRequests = 0;
      mediaDevices.getUserMedia = (wanted) =>
        wanted?.video || audioRequests++ === 0
          ? Promise.reject(new DOMException('Permission denied', 'NotAllowedError'))
          : capture(wanted);
    });
    await waitForReady(ana.page);
    await press(ana, 'Video call');
    await press(bo, 'Answer');
    await bo.page.getByText('Allow microphone').waitFor();
    await checkAccessibility(bo.page, 'denied microphone');
    await press(bo, 'Try again');
    await bo.page.getByText('Your camera is blocked').waitFor();
    await bo.page.getByText('The call relay isn’t responding').waitFor();
    await press(bo, 'Hang up');
    await bo.page.locator('.call-card', { hasText: 'Call failed' }).waitFor();
  });

  it('explains that calls need HTTPS when the browser hides its media devices', async () => {
    await bo.page.evaluate(() => Reflect.deleteProperty(Navigator.prototype, 'mediaDevices'));
    await press(bo, 'Voice call');
    await bo.page.getByText('Browsers allow calls only over HTTPS').waitFor();
    assert.deepEqual(pageErrors, []);
  });
});

describe('calls that do not interrupt', function () {
  this.bail(true);
  const server = new RunningServer();
  let browser: Browser;
  let ana: CallUser;
  let bo: CallUser;
  let boByRest: RestUser;
  let channelId: string;
  let directId: string;

  const getIncoming = (): Locator => bo.page.getByRole('region', { name: 'Incoming call' });
  const getBar = (): Locator => bo.page.getByRole('complementary', { name: 'Call', exact: true });
  const countTones = (): Promise<number> =>
    bo.page.evaluate(() => Number(Reflect.get(window, 'tones')));
  async function open({ page }: CallUser, id: string): Promise<void> {
    await page.goto(`/#/c/${id}`);
    await getComposer(page).waitFor();
  }
  async function signInByRest({ username }: CallUser): Promise<RestUser> {
    const user = new RestUser(server.url, username);
    const { tokens } = await user.request('POST', '/v1/auth/login', {
      username,
      password: PASSWORD,
    });
    const { accessToken, userId } = tokens as Json;
    return Object.assign(user, { token: accessToken, userId });
  }

  before(async () => {
    [browser] = await Promise.all([openBrowser(), server.start()]);
    ana = await createCallUser(browser, () => server.url, 'Ana Ray');
    bo = await createCallUser(browser, () => server.url, 'Bo Lind');
    await bo.page.setViewportSize({ width: 1280, height: 800 });
    await bo.page.addInitScript(() => {
      let tones = 0;
      Object.defineProperty(window, 'tones', { get: () => tones });
      window.OscillatorNode = class extends OscillatorNode {
        override start(when?: number): void {
          tones++;
          super.start(when);
        }
      };
    });
    const anaByRest = await signInByRest(ana);
    boByRest = await signInByRest(bo);
    const channel = {
      requestId: randomUUID(),
      name: 'engineering',
      channel: true,
      members: [boByRest.userId],
    };
    channelId = String(
      (await anaByRest.request('POST', '/v1/conversations', channel))['conversationId'],
    );
    directId = String(
      (await anaByRest.sendText(`direct:${boByRest.userId}`, 'Hi'))['conversationId'],
    );
    await promisify(execFile)(process.execPath, [
      PARLEY,
      'user',
      'role',
      bo.username,
      'admin',
      '--data-dir',
      server.dataDir,
    ]);
    await chooseWorkspaceLayout(bo.page);
    await open(bo, channelId);
  });
  after(async () => {
    await closeCallUsers();
    await Promise.all([server.stop(), browser.close()]);
  });

  it('rings without taking the focus or a keystroke, and can be declined by keyboard', async () => {
    await open(ana, directId);
    await getComposer(bo.page).pressSequentially('before');
    await press(ana, 'Video call');
    await getIncoming().getByRole('alert').getByText('Video call from Ana Ray').waitFor();
    await bo.page.keyboard.type(' and during');
    assert.equal(await getComposer(bo.page).inputValue(), 'before and during');
    await waitFor(async () => (await countTones()) > 0, 'the ringtone');
    await checkAccessibility(bo.page, 'ringing while typing');
    for (const key of ['Control+Shift+H', 'Tab', 'Enter']) await bo.page.keyboard.press(key);
    await ana.page.getByRole('dialog').getByText('Call declined').waitFor();
    await press(ana, 'Close');
    await bo.page.keyboard.type('!');
    assert.equal(await getComposer(bo.page).inputValue(), 'before and during!');
  });

  it('is silent while notifications are paused, and usable above an open dialog', async () => {
    await boByRest.request('POST', '/v1/notification-settings', {
      snoozeUntilMs: Date.now() + 3_600_000,
    });
    await openWorkspaceSettings(bo.page);
    await bo.page.locator('[data-page=notifications]').click();
    await bo.page.getByRole('button', { name: 'Resume' }).waitFor();
    const tones = await countTones();
    await press(ana, 'Voice call');
    await getIncoming().waitFor();
    await bo.page.keyboard.press('Control+Shift+H');
    await bo.page.keyboard.press('Escape');
    await getIncoming().waitFor({ state: 'detached' });
    assert.equal(await countTones(), tones);
    await press(ana, 'Hang up');
    await bo.page.getByRole('button', { name: 'Resume' }).click();
    await bo.page.keyboard.press('Escape');
  });

  it('shows a Join banner in a channel and rings nobody, also after a reload', async () => {
    await open(ana, channelId);
    await press(ana, 'Video call');
    await ana.page.getByText('Waiting for others to join').waitFor();
    await bo.page.getByText('Ana is in a call').waitFor();
    assert.equal(await getIncoming().count(), 0);
    await bo.page.reload();
    await bo.page.getByText('Ana is in a call').waitFor();
    await checkAccessibility(bo.page, 'join banner');
    await press(bo, 'Join');
    await press(bo, 'Turn on camera');
    await waitForMedia([ana, bo], 'direct');
  });

  it('has its controls and a video while it is minimized', async () => {
    await press(bo, 'Minimize call');
    await getBar().locator('video').waitFor();
    await press(bo, 'Mute');
    await ana.page.getByRole('img', { name: 'Muted' }).waitFor();
    await press(bo, 'Turn off camera');
    await ana.page.locator('.call-tile[data-video=off]').waitFor();
    await checkAccessibility(bo.page, 'call bar');
    await bo.page.setViewportSize({ width: 320, height: 640 });
    await checkAccessibility(bo.page, 'call bar');
    assert.ok(await getBar().evaluate((bar) => bar.scrollWidth <= bar.clientWidth));
    await bo.page.setViewportSize({ width: 1280, height: 800 });
    await press(bo, 'Unmute');
    await press(bo, 'Turn on camera');
  });

  it('continues in the admin console, where messages are counted but not read', async () => {
    await press(ana, 'Minimize call');
    await open(ana, directId);
    await open(bo, directId);
    await waitFor(async () => (await bo.page.title()) === 'Parley', 'the DM to be read');
    await openWorkspaceSettings(bo.page);
    await bo.page.getByRole('link', { name: 'Administration' }).click();
    await bo.page.getByRole('heading', { name: 'Overview' }).waitFor();
    await send(ana.page, 'Are you there?');
    await bo.page.keyboard.press('Control+/');
    await waitForMedia([ana, bo], 'direct');
    await checkAccessibility(bo.page, 'call in the console');
    await waitFor(async () => (await bo.page.title()) === '(1) Parley', 'the unread count');
    assert.equal(await bo.page.getByRole('dialog').count(), 0);
    await bo.page.getByRole('link', { name: 'Back to chats' }).click();
    await bo.page.locator('.row', { hasText: 'Are you there?' }).waitFor();
    await waitForMedia([ana, bo], 'direct');
  });

  it('hangs up from the bar, and reports no missed call in a channel', async () => {
    await press(bo, 'Hang up');
    await getBar().waitFor({ state: 'detached' });
    await open(bo, channelId);
    await bo.page.getByText('Ana is in a call').waitFor();
    await press(ana, 'Hang up');
    await bo.page.locator('.call-banner').waitFor({ state: 'detached' });
    await open(ana, channelId);
    await press(ana, 'Voice call');
    await bo.page.getByText('Ana is in a call').waitFor();
    await press(ana, 'Hang up');
    await bo.page.locator('.call-card', { hasText: 'Call ended' }).nth(1).waitFor();
    assert.deepEqual(pageErrors, []);
  });
});
