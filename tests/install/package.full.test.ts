// @requires linux
// @lock npm-pack
// @covers tools/package package.json Dockerfile
/**
 * Checks that the output of `npm pack` starts in an empty directory with the commands from the Dockerfile and the
 * systemd unit. Neither Docker nor systemd is needed: their commands run directly, with their paths moved under a test
 * directory.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { assertChatSurvivesKill } from './running-server.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const FREE_PORTS = { PARLEY_HTTP_PORT: '0', PARLEY_WS_PORT: '0', PARLEY_GRPC_PORT: '0' };
const LOOPBACK = { PARLEY_HOST: '127.0.0.1' };

describe('the packed server', () => {
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-package-'));
    mkdirSync(join(folder, 'opt/parley'), { recursive: true });
    mkdirSync(join(folder, 'data'));
    mkdirSync(join(folder, 'key'));
    execFileSync('npm', ['pack', '--silent', '--pack-destination', folder], { cwd: ROOT });
    const [packed = ''] = readdirSync(folder).filter((name) => name.endsWith('.tgz'));
    renameSync(join(folder, packed), join(folder, 'opt/parley/parley.tgz'));
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  it('installs and starts in an empty folder, following the Dockerfile', async () => {
    const lines = getLastStage(readFileSync(join(ROOT, 'Dockerfile'), 'utf8'));
    const install = lines.find((line) => line.startsWith('RUN npm install'))?.slice(4) ?? '';
    execFileSync('sh', ['-c', install], { cwd: join(folder, 'opt/parley'), stdio: 'ignore' });
    const settings = lines.find((line) => line.startsWith('ENV '))?.slice(4) ?? '';
    const start = JSON.parse(
      lines.find((line) => line.startsWith('CMD '))?.slice(4) ?? '',
    ) as string[];
    await startsTwice(start.join(' '), parseVariables(settings.split(' ')));
    assert.ok(readdirSync(join(folder, 'key')).includes('parley.key'));
  });

  it('installs neither build tools nor uWebSockets.js', () => {
    const installed = readdirSync(join(folder, 'opt/parley/node_modules'));
    assert.ok(installed.includes('ws'));
    for (const name of ['typescript', 'vite', 'react', 'uWebSockets.js'])
      assert.ok(!installed.includes(name), `${name} was installed`);
  });

  it('gives the systemd unit’s user a home directory for npm', () => {
    const head = readFileSync(join(ROOT, 'deploy/parley.service'), 'utf8').replaceAll('\n#', '');
    const [, home] = /useradd --system --home-dir (\S+) parley;/.exec(head) ?? [];
    const [, owned] = /install -d -o parley (\S+);/.exec(head) ?? [];
    assert.ok(home !== undefined && home === owned, 'npm keeps its cache there');
    assert.match(head, /sudo -H -u parley npm install/);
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

function getLastStage(dockerfile: string): string[] {
  return (dockerfile.split(/^FROM /m).at(-1) ?? '').split('\n');
}
