// @lock mobile-app
// @covers clients/mobile/src/joining
import { before, describe, it } from 'mocha';
import { installApp, runScenario } from './app-build.ts';

describe("the mobile app's sign-in", () => {
  before(installApp);

  it('states the terms', () => runScenario('terms', 'android'));
});
