// @requires chromium
// @lock mobile-app
// @covers clients/mobile clients/sdk/src/react-native
/** R136: installs, checks and builds the mobile app, and then uses its web build. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, it } from 'mocha';
import { APP, installApp, runInApp } from './app-build.ts';
import { testWebBuild } from './walkthrough.ts';

function readDependencies(folder: string): Record<string, string> {
  const text = readFileSync(join(APP, folder, 'package.json'), 'utf8');
  return (JSON.parse(text) as { dependencies: Record<string, string> }).dependencies;
}

describe('the mobile app', () => {
  before(async () => {
    await installApp();
    await runInApp('npm run export -- --platform web --no-minify --max-workers 1');
  });

  it('passes the type check and the linter', () => runInApp('npm run check'));

  it("bundles the same versions of the SDK's dependencies as the SDK", () => {
    const [app, sdk] = [readDependencies('.'), readDependencies('../sdk')];
    for (const name of ['@noble/ciphers', '@noble/hashes', 'idb'])
      assert.equal(app[name], sdk[name], name);
  });

  it('uses the package versions that Expo requests', () => {
    const path = join(APP, 'node_modules/expo/bundledNativeModules.json');
    const requested = JSON.parse(readFileSync(path, 'utf8')) as Record<string, string>;
    // This is the newest release that could be installed.
    requested['expo-task-manager'] = '58.0.15';
    for (const [name, version] of Object.entries(readDependencies('.')))
      assert.equal(version, requested[name]?.replace('~', '') ?? version, name);
  });

  describe('in Chromium', testWebBuild);
});
