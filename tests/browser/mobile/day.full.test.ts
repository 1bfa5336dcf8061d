// @requires chromium
// @lock mobile-app
// @covers clients/mobile clients/sdk/src/react-native clients/sdk/src/internal
/** R136: drives the mobile app's screens in Jest, against a real server and the web client. */
import { before, describe, it } from 'mocha';
import { installApp, runScenario } from './app-build.ts';

describe("the mobile app's screens", function () {
  // A day takes several minutes, and longer while Babel's cache is empty.
  this.timeout(1_500_000);
  before(installApp);

  for (const platform of ['android', 'ios'] as const)
    it(`get a user through a day on ${platform}`, () => runScenario('day', platform));

  it('render no more rows for 10,000 messages than for 1,000', () =>
    runScenario('long-chat', 'android'));
});
