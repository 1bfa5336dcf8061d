// @requires jdk maven
// @lock mobile-app
// @covers clients/mobile/modules/parley-device/android tests/browser/mobile/kotlin
/**
 * Compiles the app's Kotlin module with React Native's own task sources, and runs it on Android 15 under Robolectric.
 * `stubs/` replaces the rest of React Native, Expo's module definition and `androidx.test`.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { ANDROID_ALL, fetchArtifact, fetchDependencies } from '../../../harness/maven.ts';
import { JVM_OPTIONS } from '../../../jvm-options.ts';
import { APP, installApp } from '../app-build.ts';

const DEPENDENCIES_SHA256 = '2159adcdc3eecbe7f23e52ce510b31c069c33614d37f606100c3b92c2a38da06';
/** The copy of `ANDROID_ALL` that Robolectric runs. */
const INSTRUMENTED = {
  coordinates: 'org.robolectric:android-all-instrumented:15-robolectric-14663667-2-i7',
  sha256: '725bfeef52877008fda3ee2ab764577f50d4195ac8954ee54b937f1266bf48bb',
};
const REACT = join(APP, 'node_modules/react-native/ReactAndroid/src/main/java/com/facebook/react');
const SOURCES = [
  import.meta.dirname,
  join(APP, 'modules/parley-device/android/src/main/java'),
  join(REACT, 'jstasks'),
  join(REACT, 'bridge/UiThreadUtil.kt'),
  join(REACT, 'common/LifecycleState.kt'),
  join(REACT, 'modules/appregistry/AppRegistry.kt'),
];

describe("the mobile app's Kotlin module", () => {
  let classes = '';
  before(async () => {
    classes = mkdtempSync(join(tmpdir(), 'parley-kotlin-'));
    await installApp();
  });
  after(() => rmSync(classes, { recursive: true }));

  it('compiles, and starts and ends its background task and service', async () => {
    const tools = await fetchDependencies(
      join(import.meta.dirname, 'pom.xml'),
      DEPENDENCIES_SHA256,
    );
    const libraries = [...tools, await fetchArtifact(ANDROID_ALL)].join(delimiter);
    await runJava([
      ...['-cp', tools.join(delimiter), 'org.jetbrains.kotlin.cli.jvm.K2JVMCompiler'],
      ...['-no-stdlib', '-no-reflect', '-nowarn', '-cp', libraries, '-d', classes, ...SOURCES],
    ]);
    const output = await runJava([
      '-Drobolectric.offline=true',
      `-Drobolectric.dependency.dir=${dirname(await fetchArtifact(INSTRUMENTED))}`,
      ...['-cp', classes + delimiter + libraries],
      ...['org.junit.runner.JUnitCore', 'parley.device.DeviceModuleTest'],
    ]);
    assert.match(output, /^OK \([1-9]\d* tests\)/m);
  });
});

function runJava(args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile('java', [...JVM_OPTIONS, ...args], (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error((stdout + stderr).replace(/^\tat (?!parley).*\n/gm, '')));
    });
  });
}
