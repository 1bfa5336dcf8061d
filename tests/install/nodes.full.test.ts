// @requires linux git-history
// @covers tools/setup tools/start tools/check-node tools/parley.cjs
/** Tests a fresh clone: runs `npm start`, has two users chat, then kills and restarts the server. An old Node is rejected. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { installNode } from '../harness/node-binary.ts';
import { getNetworkSettings, assertChatSurvivesKill } from './running-server.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** The versions of Ubuntu 22.04 and Debian 12, and the last one before Node 26. */
const OLD_VERSIONS = ['12.22.12', '18.20.4', '25.9.0'];

describe('npm start in a fresh clone', () => {
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-nodes-'));
    execFileSync('git', ['clone', '--quiet', ROOT, join(folder, 'clone')]);
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const version of OLD_VERSIONS)
    it(`rejects Node ${version} in one line, before it installs anything`, () => {
      const cwd = join(folder, 'clone');
      const { scripts } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8')) as {
        scripts: Record<'start' | 'test' | 'parley' | 'build' | 'deb' | 'prepare', string>;
      };
      const env = { PATH: `${installNode(folder, version)}:${String(process.env['PATH'])}` };
      // This machine's npm does not run on every old Node, so a shell runs the scripts.
      const commands = [scripts.start, scripts.test, scripts.parley, 'tools/parley.cjs status'];
      // Node 12 cannot parse the setup, which checks the version for the remaining scripts.
      if (!version.startsWith('12.')) commands.push(scripts.build, scripts.deb, scripts.prepare);
      for (const command of commands) {
        const { status, stderr } = spawnSync(command, { cwd, env, shell: true, encoding: 'utf8' });
        const message = `Parley needs Node 26 or later, but this is Node ${version}. Install a current version from https://nodejs.org, then try again.\n`;
        assert.deepEqual([status, stderr], [1, message], command);
      }
      assert.ok(!existsSync(join(cwd, 'node_modules')));
    });

  it('lets two users chat, and all data survives a kill', async () => {
    const clone = join(folder, 'clone');
    const [first, second] = await assertChatSurvivesKill({
      command: 'exec npm start',
      cwd: clone,
      env: getBaseEnv(),
    });
    assert.doesNotMatch(first, /ExperimentalWarning/);
    assert.doesNotMatch(second, /Installing packages/);
    for (const name of ['mocha', '@biomejs', '@bufbuild/buf', 'oxlint', 'uWebSockets.js'])
      assert.ok(!existsSync(join(clone, 'node_modules', name)), `${name} was installed`);
    const size = execFileSync('du', ['-sm', 'node_modules'], { cwd: clone, encoding: 'utf8' });
    assert.ok(Number.parseInt(size, 10) < 400, `too many megabytes: ${size}`);
  });
});

function getBaseEnv(): Record<string, string> {
  const { HOME = '', PATH = '' } = process.env;
  return {
    HOME,
    PATH,
    ...getNetworkSettings(),
    PARLEY_HTTP_PORT: '0',
    PARLEY_WS_PORT: '0',
    PARLEY_GRPC_PORT: '0',
  };
}
