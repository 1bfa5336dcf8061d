// @requires chromium hermes
// @covers clients/mobile clients/sdk/src/react-native
/** R136: installs, checks and builds the mobile app, and then uses its web build. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { LANGUAGES } from '../../../core/i18n/languages.ts';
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

  it("runs the SDK's outbox, sync and file encryption in Hermes", async () => {
    assert.deepEqual(JSON.parse(await runInApp('node testing/run-hermes.mjs')), {
      version: '0.12.0',
      whileOffline: ['Grüße 👋'],
      received: ['Grüße 👋', 'offline'],
      quote: 'Grüße 👋',
      reaction: '👍',
      states: ['READ', 'READ'],
      list: ['Bo'],
      decrypted: 'abc',
      sha256: [...createHash('sha256').update('abc').digest()],
    });
  });

  it('uses the package versions that Expo requests', () => {
    const path = join(APP, 'node_modules/expo/bundledNativeModules.json');
    const requested = JSON.parse(readFileSync(path, 'utf8')) as Record<string, string>;
    // This is the newest release that could be installed.
    requested['expo-task-manager'] = '58.0.14';
    for (const [name, version] of Object.entries(readDependencies('.')))
      assert.equal(version, requested[name]?.replace('~', '') ?? version, name);
  });

  it('declares every language to iOS', async () => {
    const config = await runInApp('npm run -s expo -- config --json');
    const languages = JSON.stringify(Object.keys(LANGUAGES));
    assert.ok(config.includes(`"CFBundleLocalizations":${languages}`), config);
  });

  describe('the Android project', () => {
    let folder = '';
    const locate = (path: string): string => join(folder, 'android/app/src', path);
    const read = (path: string): string => readFileSync(locate(path), 'utf8');

    before(async () => {
      folder = mkdtempSync(join(tmpdir(), 'parley-android-'));
      await runInApp(`node testing/apply-android-plugin.cjs ${folder}`);
    });
    after(() => rmSync(folder, { recursive: true }));

    it("trusts the user's certificate authorities, and allows HTTP only in debug builds", () => {
      const name = /networkSecurityConfig="@(.+?)"/.exec(read('main/AndroidManifest.xml'))?.[1];
      assert.match(read(`main/res/${name}.xml`), /Permitted="false".*"system".*"user"/s);
      assert.match(read(`debug/res/${name}.xml`), /Permitted="true"/);
    });

    it('has a notification icon with a transparent background', async () => {
      const setting =
        /firebase.messaging.default_notification_icon" android:resource="@drawable\/(\w+)"/;
      const name = setting.exec(read('main/AndroidManifest.xml'))?.[1];
      const icon = sharp(locate(`main/res/drawable-xxxhdpi/${name}.png`));
      const alpha = (await icon.stats()).channels[3];
      assert.deepEqual([alpha?.min, alpha?.max], [0, 255]);
    });
  });

  describe('in Chromium', testWebBuild);
});
