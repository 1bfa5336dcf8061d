// @requires linux git-history
// @covers tools/setup tools/start tools/node tools/find-node
/**
 * Tests a fresh clone on each commonly used Node version: runs `npm start`, has two users chat, then kills and restarts
 * the server.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { installNode } from '../harness/node-binary.ts';
import { getNetworkSettings, assertChatSurvivesKill } from './running-server.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** A version for which setup downloads a newer Node, and the supported version. */
const VERSIONS = ['20.19.0', '26'];

describe('npm start in a fresh clone', () => {
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-nodes-'));
    execFileSync('git', ['clone', '--quiet', ROOT, join(folder, 'clone')]);
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const version of VERSIONS)
    it(`with Node ${version}: two users chat, and all data survives a kill`, async () => {
      const clone = join(folder, 'clone');
      // npm installs the same packages for every version of Node, so only the first run downloads them.
      execFileSync('git', ['-C', clone, 'clean', '-fdxq', '--exclude=node_modules']);
      const env = {
        PATH: `${installNode(folder, version)}:${String(process.env['PATH'])}`,
        ...getBaseEnv(),
      };
      const [first, second] = await assertChatSurvivesKill({
        command: 'exec npm start',
        cwd: clone,
        env,
      });
      assert.equal(/installing Node [\d.]+ from npm/.test(first), version.startsWith('20.'), first);
      assert.doesNotMatch(second, /installing Node|Installing packages/);
      for (const name of ['mocha', '@biomejs', '@bufbuild/buf', 'oxlint', 'uWebSockets.js'])
        assert.ok(!existsSync(join(clone, 'node_modules', name)), `${name} was installed`);
      const size = execFileSync('du', ['-sm', 'node_modules'], { cwd: clone, encoding: 'utf8' });
      assert.ok(Number.parseInt(size, 10) < 400, `too many megabytes: ${size}`);
    });
});

function getBaseEnv(): Record<string, string> {
  const { HOME = '' } = process.env;
  return {
    HOME,
    ...getNetworkSettings(),
    PARLEY_HTTP_PORT: '0',
    PARLEY_WS_PORT: '0',
    PARLEY_GRPC_PORT: '0',
  };
}
