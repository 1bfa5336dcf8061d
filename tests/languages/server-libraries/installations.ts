/** Installs the current and the released server libraries, each in its own application folder outside the checkout. */
import { execFile } from 'node:child_process';
import { cpSync, globSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LATEST_RELEASE, type Release } from '../../../tools/releases.ts';
import { getReleasedTarball, getReleasedWheel } from '../../compat/packed-sdk.ts';
import { ROOT } from '../../manual/blocks.ts';

export interface Library {
  readonly language: 'js' | 'python';
  /** Undefined for the current library. */
  readonly release: Release | undefined;
  readonly cwd: string;
  readonly driver: readonly [interpreter: string, file: string];
  /** Runs the guide's backend for the user `dora`, and returns the body of its token endpoint's response. */
  readonly runBackend: (code: string, device: string, env: NodeJS.ProcessEnv) => Promise<string>;
}

const run = promisify(execFile);

const AUTH = `from types import SimpleNamespace
def get_signed_in_user(request): return SimpleNamespace(id="dora", name="Dora")
`;

export async function installLibraries(cwd: string, withReleased = true): Promise<Library[]> {
  const [tarball, wheel] = await Promise.all([packTarball(cwd), buildWheel(cwd)]);
  const libraries: Library[] = [];
  for (const release of withReleased ? [undefined, LATEST_RELEASE] : [undefined])
    libraries.push(
      await installNode(cwd, release ? getReleasedTarball('server-node') : tarball, release),
      await installPython(cwd, release ? getReleasedWheel() : wheel, release),
    );
  return libraries;
}

async function packTarball(cwd: string): Promise<string> {
  await run('npm', ['pack', '-w', 'clients/server-node', '--pack-destination', cwd], { cwd: ROOT });
  return join(cwd, ...globSync('*.tgz', { cwd }));
}

/** Also creates the virtual environment, which holds the dependencies of every version but no version itself. */
async function buildWheel(cwd: string): Promise<string> {
  await run('python3', ['-m', 'venv', 'venv'], { cwd });
  await runPip(cwd, 'wheel', '--no-deps', join(ROOT, 'clients/server-python'));
  const wheel = join(cwd, ...globSync('*.whl', { cwd }));
  await runPip(cwd, 'install', wheel, 'flask==3.1.3');
  await runPip(cwd, 'uninstall', '--yes', 'parley-server');
  return wheel;
}

function runPip(cwd: string, ...args: string[]): Promise<unknown> {
  return run(join(cwd, 'venv/bin/python'), ['-m', 'pip', '--disable-pip-version-check', ...args], {
    cwd,
  });
}

async function installNode(parent: string, tarball: string, release?: Release): Promise<Library> {
  const cwd = mkdtempSync(join(parent, 'node-'));
  writeFileSync(join(cwd, 'package.json'), '{"type":"module","private":true}');
  await run('npm', ['install', '--no-audit', tarball], { cwd });
  cpSync(new URL('driver.mjs', import.meta.url), join(cwd, 'driver.mjs'));
  return {
    language: 'js',
    release,
    cwd,
    driver: [process.execPath, 'driver.mjs'],
    async runBackend(code, device, env) {
      mkdirSync(join(cwd, 'chat-token'), { recursive: true });
      writeFileSync(join(cwd, 'chat-token/route.js'), code);
      writeFileSync(
        join(cwd, 'auth.js'),
        `export const getSignedInUser = () => ({ id: 'dora', name: 'Dora' });`,
      );
      const program = `import { POST } from './chat-token/route.js';
        const body = JSON.stringify({ device: process.argv[1] });
        console.log(await (await POST(new Request('http://localhost', { method: 'POST', body }))).text());`;
      const args = ['--input-type=module', '--eval', program, device];
      return (await run(process.execPath, args, { cwd, env })).stdout;
    },
  };
}

async function installPython(parent: string, wheel: string, release?: Release): Promise<Library> {
  const cwd = mkdtempSync(join(parent, 'python-'));
  const python = join(parent, 'venv/bin/python');
  await runPip(parent, 'install', '--no-deps', '--target', cwd, wheel);
  cpSync(new URL('driver.py', import.meta.url), join(cwd, 'driver.py'));
  return {
    language: 'python',
    release,
    cwd,
    driver: [python, 'driver.py'],
    async runBackend(code, device, env) {
      writeFileSync(join(cwd, 'backend.py'), code);
      writeFileSync(join(cwd, 'auth.py'), AUTH);
      const program = `import sys, backend
print(backend.app.test_client().post("/chat-token", json={"device": sys.argv[1]}).text)`;
      return (await run(python, ['-c', program, device], { cwd, env })).stdout;
    },
  };
}
