// @requires python
// @covers clients/server-python tests/languages/server-libraries docs/build/server-libraries.md proto/parley/server
// @no-rerun
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Release } from '../../tools/releases.ts';
import { RELEASES_WITH_LIBRARIES, getReleasedWheel } from '../compat/packed-sdk.ts';
import { ROOT } from '../manual/blocks.ts';
import { describeServerLibrary } from './server-libraries/library-contract.ts';
import { ScriptedProxy } from './server-libraries/scripted-proxy.ts';

const run = promisify(execFile);

const AUTH = `from types import SimpleNamespace
def get_signed_in_user(request): return SimpleNamespace(id="dora", name="Dora")
`;

const FORKING_APP = `import os, sys, parley
client = parley.Parley(sys.argv[1], "token")
client.get_application()
if os.fork() == 0:
    client.get_application()
    os._exit(0)
os.wait()
client.get_application()
`;

describe('the Python server library’s wheel', () => testLibrary());
for (const release of RELEASES_WITH_LIBRARIES)
  describe(`the Python server library of ${release.name}`, () => testLibrary(release));

function testLibrary(release?: Release): void {
  const cwd = mkdtempSync(join(tmpdir(), 'parley-server-python-'));
  const python = join(cwd, 'venv/bin/python');

  before(async () => {
    await run('python3', ['-m', 'venv', 'venv'], { cwd });
    const source = release ? getReleasedWheel(release) : join(ROOT, 'clients/server-python');
    await run(python, ['-m', 'pip', 'wheel', '--no-deps', source], {
      cwd,
    });
    await run(python, ['-m', 'pip', 'install', ...globSync('*.whl', { cwd }), 'flask==3.1.2'], {
      cwd,
    });
  });
  after(() => rmSync(cwd, { recursive: true, force: true }));

  it('reuses its connection, but does not share it with a forked worker', async () => {
    const proxy = new ScriptedProxy();
    const ports: unknown[] = [];
    proxy.steps = [1, 2, 3].map(() => (response) => {
      ports.push(response.socket?.remotePort);
      response.writeHead(200, { 'content-type': 'application/proto' }).end();
    });
    await proxy.start('');
    await run(python, ['-c', FORKING_APP, proxy.url]).finally(() => proxy.stop());
    assert.deepEqual(
      ports.map((port) => port === ports[0]),
      [true, false, true],
    );
  });

  describeServerLibrary({
    language: 'python',
    isReleased: release !== undefined,
    driver: [python, join(ROOT, 'tests/languages/server-libraries/driver.py')],
    async runBackend(code, device, env) {
      writeFileSync(join(cwd, 'backend.py'), code);
      writeFileSync(join(cwd, 'auth.py'), AUTH);
      const program = `import sys, backend
print(backend.app.test_client().post("/chat-token", json={"device": sys.argv[1]}).text)`;
      return (await run(python, ['-c', program, device], { cwd, env })).stdout;
    },
  });
}
