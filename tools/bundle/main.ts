/** Builds the bundles of this clone in the folder that the first argument names. launch.mjs starts this program. */
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { buildBundles } from './build.ts';

const root = join(import.meta.dirname, '../..');
try {
  const [, , folder] = process.argv;
  if (folder === undefined) throw new Error('Name the output folder, or run npm run build.');
  await buildBundles({ root, folder, assets: root });
} catch (error) {
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`${process.stderr.isTTY ? message : stripVTControlCharacters(message)}\n`);
  process.exitCode = 1;
}
