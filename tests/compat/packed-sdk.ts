/** Installs a packed SDK in a temporary application. Its dependencies are linked from this clone, so no registry is needed. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PACKAGES = fileURLToPath(new URL('../../node_modules', import.meta.url));

export function getReleasedTarball(commit: string): string {
  return fileURLToPath(new URL(`sdk-${commit}.tgz`, import.meta.url));
}

/** Returns the application's folder, which is created inside `parent`. */
export async function installSdk(tarball: string, parent: string): Promise<string> {
  const app = mkdtempSync(join(parent, 'app-'));
  const sdk = join(app, 'node_modules/@parley/sdk');
  mkdirSync(sdk, { recursive: true });
  await promisify(execFile)('tar', ['-xzf', tarball, '-C', sdk, '--strip-components=1']);
  const manifest = readFileSync(join(sdk, 'package.json'), 'utf8');
  const { dependencies = {} } = JSON.parse(manifest) as { dependencies?: object };
  for (const name of Object.keys(dependencies)) {
    const path = join(app, 'node_modules', name);
    mkdirSync(dirname(path), { recursive: true });
    symlinkSync(join(PACKAGES, name), path);
  }
  writeFileSync(join(app, 'package.json'), '{"type":"module","private":true}');
  return app;
}
