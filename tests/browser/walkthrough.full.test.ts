// @requires chromium
// @group browser-2
// @no-rerun
/**
 * The full walkthrough. Users find each other, chat in a direct conversation and in a group of three, and see the sent,
 * delivered and read states. One user goes offline while everyone keeps sending, and then reconnects. This is then
 * repeated, with the server killed partway through (R016, R020, R021, R138, R139, R141). Every message must appear
 * exactly once, in the same order for everyone.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  closeDevice,
  goOnline,
  openFromList,
  openDirect,
  waitForReady,
  send,
  signIn,
  pageErrors,
  waitForRows,
} from './user-actions.ts';
import {
  assertSameRows,
  createGroup,
  formatRow,
  getWatchedStates,
  watchStates,
} from './walkthrough-steps.ts';

describe('the walkthrough in browsers', () => {
  const company = new BrowserFixture();
  const { server } = company;
  let ana: TestUser;
  let bo: TestUser;
  let cy: TestUser;
  /** The messages sent in each conversation, in the order that each user sent them. */
  const said = { direct: [] as string[], group: [] as string[] };

  before(async () => {
    await company.start();
    ana = await company.createUser('ana', 'Ana Ruiz');
    bo = await company.createUser('bo', 'Bo Lind');
    cy = await company.createUser('cy', 'Cy Marsh');
  });

  after(() => company.stop());

  async function say(user: TestUser, where: 'direct' | 'group', text: string): Promise<void> {
    await send(user.page, text);
    said[where].push(text);
  }

  it('finds a user by name, and shows a message as sent, then delivered, then read (R020, R021)', async () => {
    await bo.page.close();
    await openDirect(ana.page, bo.username);
    await watchStates(ana.page);
    await say(ana, 'direct', 'Sails up?');
    await waitForRows(ana.page, ([row]) => row?.state === 'SENT' || row?.state === 'STORED');
    bo.page = await bo.device.context.newPage();
    await bo.page.goto('/');
    await waitForReady(bo.page);
    await waitForRows(ana.page, ([row]) => row?.state === 'DELIVERED', { what: 'not delivered' });
    await openFromList(bo.page, ana.name);
    await waitForRows(ana.page, ([row]) => row?.state === 'READ', { what: 'not read' });
    assert.deepEqual(await getWatchedStates(ana.page), ['SENDING', 'SENT', 'DELIVERED', 'READ']);
    await say(bo, 'direct', 'Aye.');
    await waitForRows(ana.page, (rows) => rows.length === 2);
  });

  it('shows one order to a group of three, and marks a message read once both recipients have read it (R020, R021)', async () => {
    await createGroup(ana.page, 'Crew', [bo.username, cy.username]);
    await say(ana, 'group', 'All hands');
    for (const person of [bo, cy]) {
      await openFromList(person.page, 'Crew');
      await waitForRows(person.page, (rows) => rows.some((row) => row.text === 'All hands'));
      await say(person, 'group', `${person.name} here`);
    }
    await waitForRows(ana.page, (rows) => rows[0]?.state === 'READ', { what: 'not read by both' });
    await assertSameRows([ana, bo, cy], said.group);
  });

  it('delivers every message once and in one order when a user goes offline and returns while all keep sending (R138, R139)', async () => {
    bo.device.proxy.disconnect();
    for (let i = 0; i < 4; i++) {
      await say(bo, 'group', `bo alone ${i}`);
      await say(cy, 'group', `cy meanwhile ${i}`);
    }
    await openFromList(bo.page, ana.name);
    await openFromList(ana.page, bo.name);
    for (let i = 0; i < 4; i++) {
      await say(bo, 'direct', `bo offline ${i}`);
      await say(ana, 'direct', `ana online ${i}`);
    }
    await bo.page.locator('[data-unsent="4"]').waitFor();
    await goOnline(bo.device);
    await assertSameRows([ana, bo], said.direct);
    for (const person of [ana, bo]) await openFromList(person.page, 'Crew');
    await assertSameRows([ana, bo, cy], said.group);
  });

  it('loses and duplicates nothing when the server also gets kill -9 in between (R016, R141)', async () => {
    bo.device.proxy.disconnect();
    for (let i = 0; i < 3; i++) {
      await say(ana, 'group', `ana before ${i}`);
      await say(bo, 'group', `bo cut off ${i}`);
    }
    await server.kill();
    for (let i = 0; i < 3; i++) {
      await say(ana, 'group', `ana without a server ${i}`);
      await say(bo, 'group', `bo without both ${i}`);
      await say(cy, 'group', `cy without a server ${i}`);
    }
    await server.start();
    for (const person of [ana, bo, cy]) {
      await goOnline(person.device);
      await say(person, 'group', `${person.name} is back`);
    }
    const order = await assertSameRows([ana, bo, cy], said.group);
    for (const person of [ana, bo]) {
      await openFromList(person.page, person === ana ? bo.name : ana.name);
    }
    await assertSameRows([ana, bo], said.direct);

    const fresh = await company.newDevice();
    const page = await signIn(fresh, bo.username);
    await openFromList(page, 'Crew');
    const rows = await waitForRows(page, (now) => now.length === order.length);
    assert.deepEqual(rows.map(formatRow), order);
    await closeDevice(fresh);
  });

  it('makes no third-party requests and violates no policy (case 48, R135)', () => {
    assert.deepEqual(pageErrors, []);
  });
});
