// @lock mobile-app
// @no-rerun
// @covers clients/sdk/src/react-native clients/sdk/src/app-login clients/mobile/src/account clients/mobile/testing/guide docs/build/react-native
/** Runs the code of docs/build/react-native.md on the packed SDK. EXPO_GUIDE=1 also builds it with Expo, which takes minutes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { ROOT } from '../../manual/blocks.ts';
import { installApp, runScenario } from './app-build.ts';
import { GUIDE_FILES, testExpoProject } from './expo-project.ts';

if (process.env['EXPO_GUIDE']) describe('a new Expo project', testExpoProject);

describe('the React Native guide', () => {
  it('has the number of lines that it states, which is at most 40', () => {
    const lines = `${GUIDE_FILES['account.ts']}\n${GUIDE_FILES['App.tsx']}`.match(/.+/g) ?? [];
    const page = readFileSync(join(ROOT, 'docs/build/react-native.md'), 'utf8');
    assert.equal(lines.length, Number(/(\d+) lines of code/.exec(page)?.[1]));
    assert.ok(lines.length <= 40 && lines.every((line: string) => line.length <= 110));
  });

  it('works as it describes, against a real server', async () => {
    await installApp();
    await runScenario('guide', 'ios');
  });
});
