// @lock mobile-app
// @covers clients/mobile/src/media/prepare-file core/portable/media/animated-image
/** Prepares real images with the mobile app's code and a simulated encoder. */
import { before, describe, it } from 'mocha';
import { installApp, runScenario } from './app-build.ts';

describe("the mobile app's images", () => {
  before(installApp);

  it('keep their transparency and animation', () => runScenario('photos', 'android'));
});
