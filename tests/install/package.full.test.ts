// @requires linux curl helm python
// @lock npm-pack
// @covers tools/package tools/release package.json .ci/smoke .ci/checksums
/**
 * Checks that the files of a release are complete, and start in an empty directory with the command from the npm package's
 * systemd unit. The command runs directly, with its paths moved under a test directory.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { readProgramVersion } from '../../platform/system/version.ts';
import { assertLockedVersions, listInstalledPackages } from '../deploy/installed-packages.ts';
import { assertChatSurvivesKill } from './running-server.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const VERSION = readProgramVersion();
const PACKAGE = `parley-${VERSION}.tgz`;
const FREE_PORTS = { PARLEY_HTTP_PORT: '0', PARLEY_WS_PORT: '0', PARLEY_GRPC_PORT: '0' };
const LOOPBACK = { PARLEY_HOST: '127.0.0.1' };

describe('the packed server', () => {
  let folder = '';
  let release = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-package-'));
    mkdirSync(join(folder, 'opt/parley'), { recursive: true });
    release = join(folder, 'release');
    const targets = ['npm', 'libraries', 'wheels', 'helm', 'sbom'];
    execFileSync('npm', ['run', '-s', 'package', '--', ...targets, '--to', release], { cwd: ROOT });
    const install = [
      'install',
      '--silent',
      '--ignore-scripts',
      '--prefer-offline',
      '--prefix',
      '.',
    ];
    execFileSync('npm', [...install, join(release, PACKAGE)], { cwd: join(folder, 'opt/parley') });
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  it('installs from npm with the versions in the lock file, and takes only binaries from the registry', () => {
    assertLockedVersions(join(folder, 'opt/parley'));
    const { packages } = JSON.parse(read('opt/parley/package-lock.json')) as {
      packages: Record<string, { inBundle?: boolean; os?: string[] }>;
    };
    const fetched = Object.entries(packages).filter(([, one]) => !one.inBundle && !one.os);
    assert.deepEqual(
      fetched.map(([path]) => path),
      ['', 'node_modules/parley'],
    );
    assert.ok('node_modules/@img/sharp-darwin-arm64' in packages);
  });

  it('includes the licenses of the server’s and the web client’s libraries', () => {
    const notices = read('opt/parley/node_modules/parley/THIRD-PARTY-LICENSES.txt');
    for (const name of ['pino', 'react-dom', 'pdfjs-dist'])
      assert.ok(notices.includes(`\n${name} `));
  });

  it('has an SBOM that lists every installed package and the web client’s libraries', () => {
    const text = read(`release/parley-${VERSION}.cdx.json`);
    const { components } = JSON.parse(text) as { components: { name: string; version: string }[] };
    const listed = components.map(({ name, version }) => `${name} ${version}`);
    const installed = listInstalledPackages(join(folder, 'opt/parley'));
    assert.deepEqual(
      installed.filter((name) => !listed.includes(name)),
      [],
    );
    for (const included of ['react-dom', 'postgresql', 'openssl'])
      assert.ok(
        components.some(({ name }) => name === included),
        included,
      );
    assert.ok(!components.some(({ name }) => name === 'vite'));
    assert.ok(!text.includes('"distribution"'), 'it reveals the registry of the build machine');
  });

  it('comes with the chart, every public library, and checksums', () => {
    const libraries = globSync('clients/*/package.json', { cwd: ROOT })
      .map((path) => JSON.parse(readFileSync(join(ROOT, path), 'utf8')) as Record<string, unknown>)
      .filter((manifest) => manifest['private'] !== true)
      .map(({ name }) => `${String(name).replace('@', '').replace('/', '-')}-${VERSION}.tgz`);
    const checksums = join(ROOT, '.ci/checksums');
    assert.match(
      String(spawnSync(checksums, [release, 'v9.9.9']).stderr),
      /no package for the tag/,
    );
    execFileSync(checksums, [release, `v${VERSION}`]);
    const checked = execFileSync('sha256sum', ['--check', 'SHA256SUMS'], {
      cwd: release,
    }).toString();
    for (const file of [PACKAGE, `parley-chart-${VERSION}.tgz`, ...libraries])
      assert.ok(checked.includes(`${file}: OK`), file);
    for (const file of libraries)
      execFileSync('tar', ['-tzf', file, 'package/LICENSE'], { cwd: release });
    const wheels = globSync('clients/*/pyproject.toml', { cwd: ROOT });
    assert.equal(checked.match(/\.whl: OK/g)?.length ?? 0, wheels.length);
  });

  it('passes the smoke test of the release workflow', () => {
    const env = { ...process.env, npm_config_prefer_offline: 'true' };
    const output = execFileSync(join(ROOT, '.ci/smoke/npm'), [join(release, PACKAGE)], { env });
    assert.equal(output.toString().match(/^Chat works/gm)?.length, 2);
  });

  it('installs neither build tools nor uWebSockets.js', () => {
    const installed = listInstalledPackages(join(folder, 'opt/parley')).map(
      (name) => name.split(' ')[0],
    );
    assert.ok(installed.includes('ws'));
    for (const name of ['typescript', 'vite', 'react', 'uWebSockets.js'])
      assert.ok(!installed.includes(name), `${name} was installed`);
  });

  it('gives the systemd unit’s user a home directory for npm', () => {
    const head = readFileSync(join(ROOT, 'deploy/parley.service'), 'utf8').replaceAll('\n#', '');
    const [, home] = /useradd --system --home-dir (\S+) parley;/.exec(head) ?? [];
    const [, owned] = /install -d -o parley (\S+);/.exec(head) ?? [];
    assert.ok(home !== undefined && home === owned, 'npm keeps its cache there');
    assert.match(head, /sudo -H -u parley npm install --ignore-scripts/);
  });

  it('starts as specified in the systemd unit', async () => {
    const unit = readFileSync(join(ROOT, 'deploy/parley.service'), 'utf8').split('\n');
    const getValues = (name: string): string[] =>
      unit.filter((line) => line.startsWith(`${name}=`)).map((line) => line.slice(name.length + 1));
    const [start = ''] = getValues('ExecStart');
    await startsTwice(here(start), parseVariables(getValues('Environment')));
  });

  it('includes the admin command, which prints its version', () => {
    const cwd = join(folder, 'opt/parley');
    const output = execFileSync('npx', ['--no', '--', 'parley', '--version'], { cwd }).toString();
    assert.match(output, /^\d+\.\d+\.\d+\n$/);
  });

  it('includes every document that its documents link to', () => {
    const installed = join(folder, 'opt/parley/node_modules/parley');
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    const documents = files.filter(
      (path) => path.endsWith('.md') && !path.includes('node_modules'),
    );
    assert.ok(documents.includes('docs/operate/running.md'));
    const missing = documents.flatMap((path) =>
      [...readFileSync(join(installed, path), 'utf8').matchAll(/\]\(([^():#\s]+\.md)[#)]/g)]
        .map(([, link = '']) => join(path, '..', link))
        .filter((target) => !files.includes(target)),
    );
    assert.deepEqual(missing, []);
  });

  it('simulates a cluster using the bundled cost data', () => {
    const args = ['--no', '--', 'parley', 'capacity', '--users', '1000', '--json'];
    const output = execFileSync('npx', args, { cwd: join(folder, 'opt/parley') }).toString();
    assert.equal((JSON.parse(output) as { nodes: number }).nodes, 1);
  });

  function read(path: string): string {
    return readFileSync(join(folder, path), 'utf8');
  }

  async function startsTwice(start: string, env: Record<string, string>): Promise<void> {
    const { HOME = '', PATH = '' } = process.env;
    await assertChatSurvivesKill({
      command: `exec ${start}`,
      cwd: join(folder, 'opt/parley'),
      env: { HOME, PATH, ...env, ...LOOPBACK, ...FREE_PORTS },
    });
  }

  function parseVariables(assignments: readonly string[]): Record<string, string> {
    return Object.fromEntries(
      assignments.map((text) => {
        const [name = '', value = ''] = text.split('=');
        return [name, here(value)];
      }),
    );
  }

  /** Maps absolute paths into the test directory. */
  function here(text: string): string {
    return text.startsWith('/') ? join(folder, text) : text;
  }
});
