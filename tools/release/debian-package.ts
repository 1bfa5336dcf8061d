/** Builds the Debian package for this machine's architecture, from the program, a Node binary and deploy/debian. */
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { NPM } from '../npm.mjs';
import { BUNDLED_NODE_VERSION } from './bundled-node.ts';
import { log, readManifest, ROOT, run, unpack } from './commands.ts';
import { buildDebianLauncher } from './debian-launcher.ts';
import { NOTICES } from './notices.ts';
import { addUws } from './uws.ts';

const PLATFORM = `${process.platform}-${process.arch}`;
const ARCHITECTURE = { 'linux-x64': 'amd64', 'linux-arm64': 'arm64' }[PLATFORM];
const SETTINGS = 'etc/parley/parley.env';
/** Where each of the files in deploy/debian is installed. */
const PLACES = {
  'parley.env': SETTINGS,
  'parley.service': 'lib/systemd/system/parley.service',
  'parley@.service': 'lib/systemd/system/parley@.service',
  postinst: 'DEBIAN/postinst',
  prerm: 'DEBIAN/prerm',
  postrm: 'DEBIAN/postrm',
};

export function checkDebianTools(): void {
  if (ARCHITECTURE === undefined)
    throw new Error('a Debian package is built on Linux for x64 or arm64');
  run('dpkg-deb', ['--version'], ROOT);
}

/** `uws` is the source of uWebSockets.js, as in `addUws`. */
export async function buildDebianPackage(
  program: string,
  folder: string,
  uws: string,
): Promise<void> {
  const work = mkdtempSync(join(dirname(program), 'deb-'));
  const tree = join(work, 'tree');
  const place = (path: string): string => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    return join(tree, path);
  };
  cpSync(program, place('usr/lib/parley'), { recursive: true, verbatimSymlinks: true });

  log(`Adding Node ${BUNDLED_NODE_VERSION} ...`);
  const node = `node-${PLATFORM}`;
  const pack = ['pack', '--loglevel=error', '--prefer-offline'];
  run(NPM, [...pack, `${node}@${BUNDLED_NODE_VERSION}`], work);
  unpack(join(work, `${node}-${BUNDLED_NODE_VERSION}.tgz`), join(work, 'node'));
  renameSync(join(work, 'node/bin/node'), place('usr/lib/parley/bin/node'));
  addUws(place('usr/lib/parley'), { source: uws, node: place('usr/lib/parley/bin/node') });

  for (const [name, path] of Object.entries(PLACES)) {
    const text = readSource(name);
    writeFileSync(place(path), text);
    chmodSync(place(path), text.startsWith('#!') ? 0o755 : 0o644);
  }
  await buildDebianLauncher(join(tree, 'usr/lib/parley/bin'));
  symlinkSync('../lib/parley/bin/parley.cjs', place('usr/bin/parley'));
  for (const name of ['docs', 'CHANGELOG.md'])
    symlinkSync(`../../../lib/parley/${name}`, place(`usr/share/doc/parley/${name}`));
  const copyright = [
    readSource('copyright'),
    readFileSync(join(tree, 'usr/lib/parley', NOTICES), 'utf8'),
    `${'='.repeat(80)}\nNode.js ${BUNDLED_NODE_VERSION}\n`,
    readFileSync(join(work, 'node/LICENSE'), 'utf8'),
  ];
  writeFileSync(place('usr/share/doc/parley/copyright'), copyright.join('\n'));
  writeFileSync(place('DEBIAN/conffiles'), `/${SETTINGS}\n`);

  log('Compressing ...');
  const { version } = readManifest(program);
  const control = readSource('control')
    .replace('@VERSION@', version)
    .replace('@ARCHITECTURE@', `${ARCHITECTURE}`)
    .replace('@KIB@', `${Number.parseInt(run('du', ['-sk', '.'], tree), 10)}`);
  writeFileSync(place('DEBIAN/control'), control);
  // Set the permissions explicitly, regardless of the builder's umask.
  run('chmod', ['-R', 'u+w,go=rX', '.'], tree);
  const file = join(folder, `parley_${version}_${ARCHITECTURE}.deb`);
  run('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z6', '--build', tree, file], work);
  rmSync(work, { recursive: true });
}

function readSource(name: string): string {
  return readFileSync(join(ROOT, 'deploy/debian', name), 'utf8');
}
