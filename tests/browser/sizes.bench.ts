/** Compares a channel of 10,000 members and a sidebar of 5,000 conversations with a tenth of each. */
import { randomUUID } from 'node:crypto';
import { createChannel, searchMembers } from '@parley/sdk';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { ApplicationsFixture } from '../system/applications/fixture.ts';
import { logIn, signUpClient, type SignedUpClient } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { fillChannel, measureSwitch } from './channel-switch.ts';
import { addMembers, insertUsers } from './large-channel.ts';
import { chooseWorkspaceLayout } from './layout.ts';
import { type Device, openDevice, signIn } from './user-actions.ts';

const MEMBERS = 10_000;
const CONVERSATIONS = 5_000;
const ROUNDS = 5;
const AT_ONCE = 50;
const PAUSE_MS = 400;

describe('large sizes in a browser (goal: opening takes at most twice as long as with a tenth)', function () {
  this.timeout(400_000);
  const samples = new Map<string, [small: number[], large: number[]]>();
  const devices: Device[] = [];
  let fixture: ApplicationsFixture;
  let browser: Browser;

  before(async () => {
    fixture = await ApplicationsFixture.start({
      PARLEY_FRAME_RATE: '1000000',
      PARLEY_FRAME_BURST: '1000000',
    });
    browser = await openBenchmarkBrowser();
  });

  afterEach(() => {
    for (const [name, sizes] of samples) {
      const [small = 0, large = 0] = sizes.map((all) => all.sort((a, b) => a - b)[all.length >> 1]);
      process.stdout.write(
        `      ${name}: ${small.toFixed(0)} ms with a tenth, ${large.toFixed(0)} ms with all (${(large / small).toFixed(1)}×)\n`,
      );
    }
    samples.clear();
  });

  after(async () => {
    await browser?.close();
    for (const { proxy } of devices) await proxy.stop();
    await fixture?.stop();
  });

  function record(name: string, size: number, ms: number): void {
    if (!samples.has(name)) samples.set(name, [[], []]);
    samples.get(name)?.[size]?.push(ms);
  }

  async function openWorkspace({ username }: SignedUpClient): Promise<Page> {
    const device = await openDevice(browser, () => fixture.server.url);
    devices.push(device);
    const page = await signIn(device, username);
    await chooseWorkspaceLayout(page);
    return page;
  }

  async function createGroups({ username }: SignedUpClient, count: number): Promise<void> {
    const { url, token } = await logIn(fixture.server.url, username);
    const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
    await client.hello(token);
    const createLane = async (from: number): Promise<void> => {
      for (let i = from; i < count; i += AT_ONCE) {
        const request = { requestId: randomUUID(), name: `team-${(i * 7919) % count}` };
        const { error } = await client.call('Conversations.Create', request);
        if (error !== undefined) throw new Error(JSON.stringify(error));
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, (_, from) => createLane(from)));
    client.socket.close();
  }

  it('opens a channel of 10,000 members', async () => {
    const ana = await signUpClient(fixture.server.url, 'ana', 'Ana Ruiz');
    const users = await insertUsers(fixture, MEMBERS - 1);
    const [home = '', ...ids] = await createChannels(ana, [
      [],
      users.slice(1 - MEMBERS / 10),
      users,
    ]);
    for (const [size, conversationId] of ids.entries())
      for (let i = 0; i <= ROUNDS; i++) {
        const startMs = performance.now();
        await searchMembers(ana.client, { conversationId, query: `mia berg${i + 4}` });
        record(
          i === 0 ? 'first member search' : 'member search',
          size,
          performance.now() - startMs,
        );
      }
    await ana.client.stop();
    const page = await openWorkspace(ana);
    for (let round = 0; round < ROUNDS; round++) {
      // A reload drops the members from memory. The empty channel loads the code.
      await page.locator(`[data-conversation="${home}"]`).click();
      await page.reload();
      await page.locator('.row .text', { hasText: home }).waitFor();
      await measureDetails(page);
      for (const size of round % 2 === 0 ? [0, 1] : [1, 0]) {
        await page.waitForTimeout(PAUSE_MS);
        record('open the channel', size, await measureSwitch(page, ids[size] ?? ''));
        await page.waitForTimeout(PAUSE_MS);
        record('open its member list', size, await measureDetails(page));
      }
    }
    await page.close();
  });

  it('opens a sidebar of 5,000 conversations', async () => {
    for (const [size, count] of [CONVERSATIONS / 10, CONVERSATIONS].entries()) {
      const bo = await signUpClient(fixture.server.url, 'bo', 'Bo Lind');
      const ids = await createChannels(bo, [[], []]);
      await bo.client.stop();
      await createGroups(bo, count - ids.length);
      const page = await openWorkspace(bo);
      // Two of the lines are section headers.
      const whole = `li[aria-setsize="${count + 2}"]`;
      await page.locator(whole).first().waitFor({ timeout: 120_000 });
      for (const id of ids) await measureSwitch(page, id);
      for (let i = 0; i < 2 * ROUNDS; i++) {
        await page.waitForTimeout(PAUSE_MS);
        record('open a conversation', size, await measureSwitch(page, ids[i % 2] ?? ''));
      }
      for (let round = 0; round < ROUNDS; round++) {
        await page.waitForTimeout(PAUSE_MS);
        await page.reload({ waitUntil: 'commit' });
        // The rest of the saved placeholder is inert, so this waits for the real list.
        record(
          'from navigation to the whole sidebar',
          size,
          await waitForPaint(page, `.side-head:not([inert]) ~ .list-box ${whole}`),
        );
      }
      await page.close();
    }
  });
});

/** Their names put them at the top of the sidebar. */
async function createChannels(owner: SignedUpClient, members: string[][]): Promise<string[]> {
  const ids: string[] = [];
  for (const each of members) {
    const { id } = await createChannel(owner.client, { name: `a-${randomUUID()}` });
    await fillChannel(id, [owner]);
    // The rows that list the added members are on the first screen.
    await addMembers(owner.client, id, each);
    ids.push(id);
  }
  return ids;
}

/** Returns the time until the first member's name is painted, and closes the pane again. */
async function measureDetails(page: Page): Promise<number> {
  const toggle = (): Promise<number> =>
    page.getByRole('button', { name: 'Members and details' }).evaluate((button: HTMLElement) => {
      button.click();
      return performance.now();
    });
  const [endMs, startMs] = await Promise.all([
    waitForPaint(page, '[data-member] .under'),
    toggle(),
  ]);
  await toggle();
  return endMs - startMs;
}

/** Returns the time since the navigation. */
function waitForPaint(page: Page, selector: string): Promise<number> {
  return page.evaluate(
    (wanted) =>
      new Promise<number>((done) => {
        const checkFrame = (): void => {
          if (document.querySelector(wanted)) setTimeout(() => done(performance.now()));
          else requestAnimationFrame(checkFrame);
        };
        requestAnimationFrame(checkFrame);
      }),
    selector,
  );
}
