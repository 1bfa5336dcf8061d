// @gate
// @no-rerun
/** Tests tools/setup.mjs with the real npm, in a small project whose packages are local directories. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, it } from 'mocha';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const UWS = 'node_modules/uWebSockets.js';

describe('setup', function () {
  this.timeout(120_000);
  let project = '';

  beforeEach(() => {
    project = mkdtempSync(join(tmpdir(), 'parley-setup-'));
    for (const name of ['setup.mjs', 'npm.mjs', 'check-node.cjs'])
      cpSync(join(ROOT, 'tools', name), join(project, 'tools', name));
    for (const folder of ['clients/sdk', 'clients/server-node', 'clients/react', 'clients/web'])
      writeManifest(folder, {});
    for (const name of ['ws', 'mocha']) writeManifest(`local/${name}`, { name });
    const { start, cluster, parley } = (
      JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
        scripts: Record<string, string>;
      }
    ).scripts;
    writeManifest('.', {
      scripts: { start, cluster, parley },
      dependencies: { ws: 'file:local/ws' },
      devDependencies: { mocha: 'file:local/mocha' },
      peerDependencies: { 'uWebSockets.js': '^20.67.0' },
      peerDependenciesMeta: { 'uWebSockets.js': { optional: true } },
    });
    writeFileSync(join(project, 'package-lock.json'), '{"lockfileVersion":3,"packages":{}}');
  });
  afterEach(() => rmSync(project, { recursive: true, force: true }));

  it('installs development tools only on request, and then keeps them', () => {
    assert.match(runSetup(), /Installing packages/);
    assert.ok(has('node_modules/ws') && !has('node_modules/mocha'));
    assert.match(runSetup('--dev'), /development tools/);
    assert.ok(has('node_modules/mocha'));
    assert.equal(runSetup(), '', 'a later start installs nothing');
    appendFileSync(join(project, 'package-lock.json'), '\n');
    assert.match(runSetup(), /Installing packages/);
    assert.ok(has('node_modules/mocha'), 'an update keeps the development tools');
  });

  it('keeps an operator-installed uWebSockets.js, and the commands that start a server find it', () => {
    writeManifest(`.parley/uws/${UWS}`, { name: 'uWebSockets.js', version: '20.69.0' });
    runSetup();
    const program = `import { createRequire } from 'node:module';
      console.log(createRequire(import.meta.url)('uWebSockets.js/package.json').version);`;
    for (const name of ['start.mjs', 'run.mjs'])
      writeFileSync(join(project, 'tools', name), program);
    for (const script of ['start', 'cluster', 'parley']) {
      const options = { cwd: project, encoding: 'utf8' } as const;
      const { stdout, stderr } = spawnSync('npm', ['run', '-s', script], options);
      assert.equal(stdout, '20.69.0\n', stderr);
    }
  });

  function writeManifest(folder: string, fields: object): void {
    mkdirSync(join(project, folder), { recursive: true });
    const manifest = JSON.stringify({ version: '1.0.0', ...fields });
    writeFileSync(join(project, folder, 'package.json'), manifest);
  }

  function has(path: string): boolean {
    return existsSync(join(project, path));
  }

  function runSetup(...flags: string[]): string {
    const { status, stderr } = spawnSync(
      process.execPath,
      ['tools/setup.mjs', '--no-build', ...flags],
      {
        cwd: project,
        env: { ...process.env, npm_config_offline: 'true', npm_config_audit: 'false' },
        encoding: 'utf8',
      },
    );
    assert.equal(status, 0, stderr);
    return stderr;
  }
});
