// @requires chromium
// @group browser-1
// @no-rerun
// @covers gateways/long-poll gateways/connect clients/sdk/src/connection
/**
 * A short version of the walkthrough behind a proxy that blocks WebSockets. Users find each other, chat, go offline and
 * reconnect, first using only long polling and then using only Connect (S15).
 */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import { runTransportWalkthrough } from './transport-walkthrough.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { pageErrors } from './user-actions.ts';

describe('the walkthrough without WebSockets', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  afterEach(() => assert.deepEqual(pageErrors, []));

  for (const transport of ['long-poll', 'connect'] as const)
    it(`delivers, reads and reconnects over ${transport} only, with each message once and in one order`, () =>
      runTransportWalkthrough({ transport, newDevice: () => fixture.newDevice() }));
});
