/**
 * Builds `dist/package/`, which holds the contents of the published package: the bundles of the server and the
 * CLI, plus the contract files and the web client at the same paths as in the source tree. npm runs this for
 * `npm pack`, for `npm install` in a clone, and when installing from git.
 */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, setup } from './setup.mjs';

const PACKAGE = join(ROOT, 'dist/package');

setup({ dev: true, quiet: true });
rmSync(PACKAGE, { recursive: true, force: true });
// Setup installs the bundler, and rejects a Node that cannot load TypeScript.
const { formatBundleNotices } = await import('./release/notices.ts');
const { buildBundles } = await import('./bundle/build.ts');
const folder = join(PACKAGE, 'bundles');
const bundled = await buildBundles({ root: ROOT, folder, assets: PACKAGE });
writeFileSync(join(folder, 'licenses.txt'), formatBundleNotices(bundled));
cpSync(join(ROOT, 'package.json'), join(PACKAGE, 'package.json'));
for (const file of ['cli/capacity/measured-costs.json', 'cli/capacity/simulated-counts.json'])
  cpSync(join(ROOT, file), join(PACKAGE, file));
cpSync(join(ROOT, 'clients/web/dist'), join(PACKAGE, 'clients/web/dist'), { recursive: true });
cpSync(join(ROOT, 'proto/parley'), join(PACKAGE, 'proto/parley'), {
  recursive: true,
  filter: (path) => !path.endsWith('.ts'),
});
