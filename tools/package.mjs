/**
 * Builds `dist/package/`, which holds the contents of the published package: the server and the operator CLI compiled
 * to JavaScript, plus the contract files and the web client at the same paths as in the source tree. npm runs this for
 * `npm pack`, for `npm install` in a clone, and when installing from git.
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { node, ROOT, setup } from './setup.mjs';

const PACKAGE = join(ROOT, 'dist/package');

setup({ dev: true, quiet: true });
rmSync(PACKAGE, { recursive: true, force: true });
node('node_modules/typescript/bin/tsc', ['-p', 'tsconfig.package.json']);
cpSync(join(ROOT, 'package.json'), join(PACKAGE, 'package.json'));
for (const file of ['cli/capacity/measured-costs.json', 'cli/capacity/simulated-counts.json'])
  cpSync(join(ROOT, file), join(PACKAGE, file));
cpSync(join(ROOT, 'clients/web/dist'), join(PACKAGE, 'clients/web/dist'), { recursive: true });
cpSync(join(ROOT, 'proto/parley'), join(PACKAGE, 'proto/parley'), {
  recursive: true,
  filter: (path) => !path.endsWith('.ts'),
});
