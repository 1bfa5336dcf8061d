// @lock mobile-app
// @covers clients/mobile/app.json clients/mobile/package clients/mobile/plugins clients/mobile/modules
/** R136: checks the native projects that `expo prebuild` generates. */
import assert from 'node:assert/strict';
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { LANGUAGES } from '../../../core/portable/i18n/languages.ts';
import { APP, installApp, runInApp } from './app-build.ts';

const INPUTS = [
  'app.json',
  'package.json',
  'notification-icon.png',
  'modules',
  'plugins',
  '../../core/portable/i18n/languages.ts',
  '../web/public/icon-maskable.png',
];

describe("the mobile app's native projects", () => {
  let folder = '';
  const locate = (path: string): string => join(folder, 'clients/mobile', path);
  const read = (path: string): string => readFileSync(locate(path), 'utf8');

  before(async () => {
    await installApp();
    folder = mkdtempSync(join(tmpdir(), 'parley-prebuild-'));
    for (const path of INPUTS) cpSync(join(APP, path), locate(path), { recursive: true });
    symlinkSync(join(APP, 'node_modules'), locate('node_modules'));
    await runInApp(`npm run expo -- prebuild ${locate('.')} --no-install`);
  });
  after(() => rmSync(folder, { recursive: true }));

  describe('for Android', () => {
    const readManifest = (): string => read('android/app/src/main/AndroidManifest.xml');

    // Gradle also merges the manifests of Maven dependencies, such as Firebase, which are not installed here.
    it("requests only the permissions that it needs, including those of the packages' manifests", () => {
      const libraries = globSync(
        `{modules,node_modules,node_modules/expo/node_modules}/*/android/src/main/AndroidManifest.xml`,
        { cwd: APP },
      ).map((path) => readFileSync(join(APP, path), 'utf8'));
      const tags = [readManifest(), ...libraries].join().match(/<uses-permission[^>]+>/g) ?? [];
      const getName = (tag: string): string => /name="[\w.]*?(\w+)"/.exec(tag)?.[1] ?? tag;
      const removed = tags.filter((tag) => tag.includes('tools:node="remove"')).map(getName);
      const names = [...new Set(tags.map(getName))].filter((name) => !removed.includes(name));
      assert.deepEqual(names.sort(), [
        'ACCESS_NETWORK_STATE',
        'CAMERA',
        'FOREGROUND_SERVICE',
        'INTERNET',
        'MODIFY_AUDIO_SETTINGS',
        'POST_NOTIFICATIONS',
        'RECEIVE_BOOT_COMPLETED',
        'RECORD_AUDIO',
        'VIBRATE',
        // expo-image-picker requests this before it opens the camera on Android 9 and older.
        'WRITE_EXTERNAL_STORAGE',
      ]);
    });

    it('opens only its own links, and has no backup', () => {
      const filters = readManifest().match(/<intent-filter.*?<\/intent-filter>/gs) ?? [];
      assert.deepEqual(
        filters.map((filter) => filter.match(/\w+(?="\s*\/>)/g)),
        [
          ['MAIN', 'LAUNCHER'],
          ['VIEW', 'DEFAULT', 'BROWSABLE', 'parley'],
        ],
      );
      assert.match(readManifest(), /allowBackup="false"/);
    });

    it("trusts the user's certificate authorities, and allows HTTP only in debug builds", () => {
      const name = /networkSecurityConfig="@(.+?)"/.exec(readManifest())?.[1];
      const readConfig = (set: string): string => read(`android/app/src/${set}/res/${name}.xml`);
      assert.match(readConfig('main'), /Permitted="false".*"system".*"user"/s);
      assert.match(readConfig('debug'), /Permitted="true"/);
    });

    it("omits ML Kit's document scanner, which the precompiled camera library would add", async () => {
      const property = 'expo.camera.document-scanner-enabled';
      assert.ok(read('node_modules/expo-camera/android/build.gradle').includes(`'${property}'`));
      assert.ok(read('android/gradle.properties').split('\n').includes(`${property}=false`));
      const linked = await runInApp(
        'npx expo-modules-autolinking resolve --platform android --json',
      );
      const { configuration } = JSON.parse(linked) as { configuration: unknown };
      assert.deepEqual(configuration, { buildFromSource: ['expo-camera'] });
    });

    it('has a notification icon with a transparent background', async () => {
      const setting =
        /firebase.messaging.default_notification_icon" android:resource="@drawable\/(\w+)"/;
      const name = setting.exec(readManifest())?.[1];
      const icon = sharp(locate(`android/app/src/main/res/drawable-xxxhdpi/${name}.png`));
      const alpha = (await icon.stats()).channels[3];
      assert.deepEqual([alpha?.min, alpha?.max], [0, 255]);
    });
  });

  describe('for iOS', () => {
    function readPlist(name = 'Info.plist'): Record<string, unknown> {
      const plist = createRequire(join(APP, 'package.json'))('@expo/plist') as {
        default: { parse(text: string): object };
      };
      const values = plist.default.parse(read(`ios/Parley/${name}`));
      // The parser's objects have no prototype.
      return JSON.parse(JSON.stringify(values)) as Record<string, unknown>;
    }

    it('explains each permission in its own words', () => {
      const usages = Object.entries(readPlist()).filter(([key]) =>
        key.endsWith('UsageDescription'),
      );
      assert.deepEqual(usages.map(([key]) => key.replace('UsageDescription', '')).sort(), [
        'NSCamera',
        'NSLocalNetwork',
        'NSMicrophone',
        'NSPhotoLibrary',
        'NSPhotoLibraryAdd',
      ]);
      for (const [key, text] of usages) assert.match(String(text), /^Parley /, key);
    });

    it('opens its own links', () => {
      assert.deepEqual(readPlist()['CFBundleURLTypes'], [
        { CFBundleURLSchemes: ['parley', 'org.example.parley'] },
      ]);
    });

    it('runs in the background only for push notifications', () => {
      assert.deepEqual(readPlist()['UIBackgroundModes'], ['remote-notification']);
      assert.deepEqual(Object.keys(readPlist('Parley.entitlements')), ['aps-environment']);
    });

    it('declares every language, and follows dark mode', () => {
      assert.deepEqual(readPlist()['CFBundleLocalizations'], Object.keys(LANGUAGES));
      assert.equal(readPlist()['UIUserInterfaceStyle'], 'Automatic');
    });

    it('has the deployment target that react-native-quick-crypto sets', () => {
      assert.match(read('ios/Podfile.properties.json'), /"ios.deploymentTarget": "16.4"/);
    });
  });
});
