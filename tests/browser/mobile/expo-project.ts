/** Follows docs/build/react-native.md in a new Expo project, with packages from npm. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import {
  appendFileSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, it } from 'mocha';
import { ROOT } from '../../manual/blocks.ts';
import { readBlocks } from '../guide-fixture.ts';

const [install = '', account = '', app = '', views = '', build = '', password = ''] =
  readBlocks('react-native.md');
const [addModules = '', options = '', files = ''] = readBlocks('react-native-files.md');
const HERMES_MAGIC = 'c61fbc03c103191f';
const MLS_TEXT = 'MLS_128_DHKEMX25519';

export const GUIDE_FILES: Readonly<Record<string, string>> = {
  'account.ts': account,
  'App.tsx': app,
  'views.tsx': views,
  'password.ts': password,
  'options.ts': options,
  'files.ts': files,
};

export function testExpoProject(): void {
  const kept = process.env['EXPO_GUIDE_HOME'];
  const home = kept ?? mkdtempSync(join(tmpdir(), 'parley-expo-'));
  const project = join(home, 'mobile-chat');
  const [check = '', ...exports] = build.split('\n');
  const env = {
    ...process.env,
    npm_config_local_prefix: undefined,
    npm_config_audit: 'false',
    NODE_OPTIONS: undefined,
    EXPO_NO_TELEMETRY: '1',
    EXPO_OFFLINE: '1',
    PARLEY: ROOT,
  };
  const run = (script: string, cwd = project): Promise<unknown> =>
    promisify(execFile)('sh', ['-ec', `exec >&2\n${script}`], { cwd, env });

  after(() => {
    if (kept === undefined) rmSync(home, { recursive: true });
  });

  it('installs', () => run(install.replaceAll('~', home), ROOT));

  it('adds the modules for files and encryption', () => run(addModules));

  it('passes strict type checking', async () => {
    for (const [name, code] of Object.entries(GUIDE_FILES))
      writeFileSync(join(project, name), code);
    await run(check);
  });

  for (const platform of ['ios', 'android'])
    it(`exports Hermes bytecode for ${platform}`, async () => {
      await run(exports.find((command) => command.endsWith(platform)) ?? assert.fail());
      const [path = ''] = globSync(`${project}/dist/_expo/static/js/${platform}/*.hbc`);
      const bundle = readFileSync(path);
      assert.equal(bundle.toString('hex', 0, 8), HERMES_MAGIC);
      for (const text of ['parley.v1.json', 'parley.device', 'ExpoSQLite', 'chat-token'])
        assert.ok(bundle.includes(text), text);
      assert.ok(!bundle.includes(MLS_TEXT), 'an app without encryption has the MLS code');
    });

  it('bundles files and encryption', async () => {
    appendFileSync(join(project, 'account.ts'), "\nexport * from './options';\n");
    await run(exports.find((command) => command.endsWith('android')) ?? assert.fail());
    const [path = ''] = globSync(`${project}/dist/_expo/static/js/android/*.hbc`);
    for (const text of [MLS_TEXT, 'ParleyDevice'])
      assert.ok(readFileSync(path).includes(text), text);
  });
}
