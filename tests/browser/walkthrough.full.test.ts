// @requires chromium
// @group browser-2
// @no-rerun
// @covers clients/web/src/chat clients/react/src/chat clients/react/src/ui clients/react/src/timeline clients/sdk/src/outbox clients/sdk/src/sync
/**
 * The full walkthrough. Users find each other, chat in a direct conversation and in a group of three, and see the sent,
 * delivered and read states. One user goes offline while everyone keeps sending, and then reconnects. This is then
 * repeated, with the server killed partway through (R016, R020, R021, R138, R139, R141). Every message must appear
 * exactly once, in the same order for everyone.
 */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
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
  const fixture = new BrowserFixture();
  const { server } = fixture;
  let ana: TestUser;
  let bo: TestUser;
  let cy: TestUser;
  /** The messages sent in each conversation, in the order that each user sent them. */
  const sent = { direct: [] as string[], group: [] as string[] };

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    cy = await fixture.createUser('cy', 'Cy Marsh');
  });

  after(() => fixture.stop());

  async function sendText(user: TestUser, where: 'direct' | 'group', text: string): Promise<void> {
    await send(user.page, text);
    sent[where].push(text);
  }

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('finds a user by name, and shows a message as sent, then delivered, then read (R020, R021)', async () => {
    await bo.page.close();
    await openDirect(ana.page, bo.username);
    await watchStates(ana.page);
    await sendText(ana, 'direct', 'Sails up?');
    await waitForRows(ana.page, ([row]) => row?.state === 'SENT' || row?.state === 'STORED');
    bo.page = await bo.device.context.newPage();
    await bo.page.goto('/');
    await waitForReady(bo.page);
    await waitForRows(ana.page, ([row]) => row?.state === 'DELIVERED', { what: 'not delivered' });
    await openFromList(bo.page, ana.name);
    await waitForRows(ana.page, ([row]) => row?.state === 'READ', { what: 'not read' });
    assert.deepEqual(await getWatchedStates(ana.page), ['SENDING', 'SENT', 'DELIVERED', 'READ']);
    await sendText(bo, 'direct', 'Aye.');
    await waitForRows(ana.page, (rows) => rows.length === 2);
  });

  it('shows one order to a group of three, and marks a message read once both recipients have read it (R020, R021)', async () => {
    await createGroup(ana.page, 'Crew', [bo.username, cy.username]);
    await sendText(ana, 'group', 'All hands');
    for (const user of [bo, cy]) {
      await openFromList(user.page, 'Crew');
      await waitForRows(user.page, (rows) => rows.some((row) => row.text === 'All hands'));
      await sendText(user, 'group', `${user.name} here`);
    }
    await waitForRows(ana.page, (rows) => rows[0]?.state === 'READ', { what: 'not read by both' });
    await assertSameRows([ana, bo, cy], sent.group);
  });

  it('delivers every message once and in one order when a user goes offline and returns while all keep sending (R138, R139)', async () => {
    bo.device.proxy.disconnect();
    for (let i = 0; i < 4; i++) {
      await sendText(bo, 'group', `bo alone ${i}`);
      await sendText(cy, 'group', `cy meanwhile ${i}`);
    }
    await openFromList(bo.page, ana.name);
    await openFromList(ana.page, bo.name);
    for (let i = 0; i < 4; i++) {
      await sendText(bo, 'direct', `bo offline ${i}`);
      await sendText(ana, 'direct', `ana online ${i}`);
    }
    await bo.page.locator('[data-unsent="4"]').waitFor();
    await goOnline(bo.device);
    await assertSameRows([ana, bo], sent.direct);
    for (const user of [ana, bo]) await openFromList(user.page, 'Crew');
    await assertSameRows([ana, bo, cy], sent.group);
  });

  it('loses and duplicates nothing when the server also gets kill -9 in between (R016, R141)', async () => {
    bo.device.proxy.disconnect();
    for (let i = 0; i < 3; i++) {
      await sendText(ana, 'group', `ana before ${i}`);
      await sendText(bo, 'group', `bo cut off ${i}`);
    }
    await server.kill();
    for (let i = 0; i < 3; i++) {
      await sendText(ana, 'group', `ana without a server ${i}`);
      await sendText(bo, 'group', `bo without both ${i}`);
      await sendText(cy, 'group', `cy without a server ${i}`);
    }
    await server.start();
    for (const user of [ana, bo, cy]) {
      await goOnline(user.device);
      await sendText(user, 'group', `${user.name} is back`);
    }
    const order = await assertSameRows([ana, bo, cy], sent.group);
    for (const user of [ana, bo]) {
      await openFromList(user.page, user === ana ? bo.name : ana.name);
    }
    await assertSameRows([ana, bo], sent.direct);

    const fresh = await fixture.newDevice();
    const page = await signIn(fresh, bo.username);
    await openFromList(page, 'Crew');
    const rows = await waitForRows(page, (now) => now.length === order.length);
    assert.deepEqual(rows.map(formatRow), order);
    await closeDevice(fresh);
  });
});
