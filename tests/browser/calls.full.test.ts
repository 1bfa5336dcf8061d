// @requires chromium coturn
// @covers clients/web/src/calls clients/sdk/src/calls services/workspace/calls
/** Calls between two Chromium instances with fake devices (R243). */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Coturn } from '../system/coturn.ts';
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
import { RunningServer } from './running-server.ts';
import { openDirect, openFromList, pageErrors, waitForReady } from './user-actions.ts';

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
    await tab.getByRole('button', { name: 'Use here' }).waitFor();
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
