// @lock mobile-app
/** R136: builds the iOS and Android bundles, which takes too long for CI. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'mocha';
import { APP, installApp, runInApp } from './app-build.ts';

const HERMES_MAGIC = 'c61fbc03c103191f';

describe("the mobile app's native bundle", () => {
  before(async () => {
    await installApp();
    await runInApp('npm run export -- -p ios -p android --max-workers 1 --output-dir .expo/native');
  });

  for (const platform of ['ios', 'android'])
    it(`compiles to Hermes bytecode for ${platform}, with the SDK, native push and encryption`, () => {
      const [path = '', ...others] = globSync(`.expo/native/_expo/static/js/${platform}/*.hbc`, {
        cwd: APP,
      });
      assert.deepEqual(others, []);
      const bundle = readFileSync(join(APP, path));
      assert.equal(bundle.toString('hex', 0, 8), HERMES_MAGIC);
      for (const text of [
        'parley.v1.json',
        'parley_quiet',
        'ExpoSecureStore',
        'MLS_128_DHKEMX25519',
      ])
        assert.ok(bundle.includes(text), text);
    });
});
