/** `npm run package -- [TARGET ...] [--to DIR]` builds the files of a release, and prints the path of each. */
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { Argument, Command } from 'commander';
import { NPM } from '../npm.mjs';
import { log, readManifest, ROOT, run, unpack } from './commands.ts';
import { buildDebianPackage, checkDebianTools } from './debian-package.ts';
import { buildNpmPackage } from './npm-package.ts';
import { assembleProgram } from './program.ts';
import { writeSbom } from './sbom.ts';
import { addUws } from './uws.ts';

const DEFAULT_TARGETS = ['npm', 'libraries', 'wheels', 'deb', 'helm', 'sbom'];

/** Each target writes its files to the given directory. */
const TARGETS: Readonly<Record<string, (folder: string) => void | Promise<void>>> = {
  npm: (folder) => buildNpmPackage(getProgram(), folder),
  libraries: packLibraries,
  wheels: buildWheels,
  async deb(folder) {
    checkDebianTools();
    await buildDebianPackage(getProgram(), folder, uws);
  },
  helm: packChart,
  sbom: (folder) => writeSbom(getProgram(), folder),
  program(folder) {
    assembleProgram(join(folder, 'parley'));
    addUws(join(folder, 'parley'), { source: uws, node: process.execPath });
  },
};

const command = new Command('npm run package --')
  .addArgument(
    new Argument('[targets...]', 'what to build')
      .choices(Object.keys(TARGETS))
      .default(DEFAULT_TARGETS),
  )
  .option('--to [directory]', 'where to put the files (default: dist)', resolveArgument)
  .option(
    '--uws <source>',
    'uWebSockets.js for deb and program: yes (download it), no, or a directory with a copy',
    (source) => (source === 'yes' || source === 'no' ? source : resolveArgument(source)),
    'yes',
  )
  .parse();
const [targets] = command.processedArgs as [string[]];
const { to, uws } = command.opts<{ to?: string | true; uws: string }>();
// `npm run deb` passes --to, with or without a directory.
const destination = typeof to === 'string' ? to : join(ROOT, 'dist');
const work = mkdtempSync(join(tmpdir(), 'parley-release-'));
let program: string | undefined;
try {
  for (const target of targets) await buildTarget(target);
} catch (error) {
  log(`The build failed: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}

/** npm runs scripts in the repository root, regardless of where it was invoked. */
function resolveArgument(path: string): string {
  return resolve(process.env['INIT_CWD'] ?? '.', path);
}

/** Builds in an empty directory, so that a failure leaves no partial file in the destination. */
async function buildTarget(target: string): Promise<void> {
  const built = mkdtempSync(join(work, 'built-'));
  await TARGETS[target]?.(built);
  mkdirSync(destination, { recursive: true });
  for (const name of readdirSync(built)) {
    const path = join(destination, name);
    if (statSync(join(built, name)).isDirectory() && existsSync(path))
      throw new Error(`${path} already exists: remove it, or choose another directory with --to`);
    cpSync(join(built, name), path, { recursive: true, verbatimSymlinks: true });
    process.stdout.write(`${path}\n`);
  }
}

function getProgram(): string {
  if (program === undefined) assembleProgram((program = join(work, 'parley')));
  return program;
}

/** Packs every workspace that is not private. Libraries leave the versions of indirect dependencies to the application. */
function packLibraries(folder: string): void {
  for (const workspace of globSync([...(readManifest(ROOT).workspaces ?? [])], { cwd: ROOT })) {
    const cwd = join(ROOT, workspace);
    if (readManifest(cwd).private === true) continue;
    const stage = mkdtempSync(join(work, 'library-'));
    const pack = ['pack', '--loglevel=error', '--ignore-scripts=false'];
    run(NPM, [...pack, '--pack-destination', stage], cwd);
    // npm packs only the workspace's own files, and the license is in the repository root.
    const [name = ''] = readdirSync(stage);
    unpack(join(stage, name), join(stage, 'package'));
    cpSync(join(ROOT, 'LICENSE'), join(stage, 'package/LICENSE'));
    run('tar', ['-czf', join(folder, name), 'package'], stage);
  }
}

function buildWheels(folder: string): void {
  for (const project of globSync('clients/*/pyproject.toml', { cwd: ROOT })) {
    const pip = ['-m', 'pip', 'wheel', '--quiet', '--no-deps', '--wheel-dir', folder, '.'];
    run('python3', pip, join(ROOT, dirname(project)));
  }
}

function packChart(folder: string): void {
  run('helm', ['package', 'deploy/helm/parley', '--destination', folder], ROOT);
  // Helm gives the chart the same file name as the npm package.
  for (const name of readdirSync(folder))
    renameSync(join(folder, name), join(folder, name.replace('parley-', 'parley-chart-')));
}
