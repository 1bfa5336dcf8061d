/** Installs packed libraries in a temporary application. Their dependencies are linked from this clone, so no registry is needed. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { LATEST_RELEASE } from '../../tools/releases.ts';

const PACKAGES = fileURLToPath(new URL('../../node_modules', import.meta.url));

export function getReleasedTarball(library: 'sdk' | 'react' | 'server-node' = 'sdk'): string {
  return fileURLToPath(new URL(`${library}-${LATEST_RELEASE.commit}.tgz`, import.meta.url));
}

export function getReleasedWheel(): string {
  const { commit, reportedVersion } = LATEST_RELEASE;
  const path = `${commit}/parley_server-${reportedVersion}-py3-none-any.whl`;
  return fileURLToPath(new URL(path, import.meta.url));
}

/** Returns the application's folder, which is created inside `parent`. */
export async function installSdk(tarball: string, parent: string): Promise<string> {
  const app = mkdtempSync(join(parent, 'app-'));
  await installPackage(app, { name: '@parley/sdk', tarball });
  writeFileSync(join(app, 'package.json'), '{"type":"module","private":true}');
  return app;
}

/** Like `installSdk`, but also installs the release's components and React. */
export async function installReleasedComponents(parent: string): Promise<string> {
  const app = await installSdk(getReleasedTarball(), parent);
  await installPackage(app, {
    name: '@parley/react',
    tarball: getReleasedTarball('react'),
  });
  linkPackages(app, ['react', 'react-dom']);
  return app;
}

async function installPackage(
  app: string,
  { name, tarball }: { name: string; tarball: string },
): Promise<void> {
  const folder = join(app, 'node_modules', name);
  mkdirSync(folder, { recursive: true });
  await promisify(execFile)('tar', ['-xzf', tarball, '-C', folder, '--strip-components=1']);
  const manifest = readFileSync(join(folder, 'package.json'), 'utf8');
  const { dependencies = {} } = JSON.parse(manifest) as { dependencies?: object };
  linkPackages(app, Object.keys(dependencies));
}

function linkPackages(app: string, names: readonly string[]): void {
  for (const name of names) {
    const path = join(app, 'node_modules', name);
    mkdirSync(dirname(path), { recursive: true });
    symlinkSync(join(PACKAGES, name), path);
  }
}
