/** Whether this machine has what a suite of tests needs. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const CHROMIUM = ['/usr/bin/chromium', '/usr/bin/chromium-browser', '/usr/bin/google-chrome'];

/** Whether a file system may be mounted here: root in a container often may not. */
export function mayMount() {
  const folder = mkdtempSync(join(tmpdir(), 'parley-mount-'));
  const quietly = { stdio: 'ignore' };
  const mount = ['-t', 'tmpfs', '-o', 'size=1m', 'parley-test', folder];
  const isMounted = spawnSync('mount', mount, quietly).status === 0;
  if (isMounted) spawnSync('umount', [folder], quietly);
  rmdirSync(folder);
  return isMounted;
}

export function runs(program, ...args) {
  return spawnSync(program, args, { stdio: 'ignore' }).status === 0;
}

export function lackingMachines(what) {
  return runs('unshare', '--mount', '--net', '--pid', '--fork', 'ip', 'link', 'set', 'lo', 'up') &&
    runs('curl', '--version')
    ? ''
    : `${what}: it is tried in namespaces, which takes root, ip and curl (Debian: apt-get install iproute2 curl)`;
}

export function lackingChromium(what) {
  return CHROMIUM.some((path) => existsSync(path))
    ? ''
    : `${what}: no Chromium on this machine (Debian: apt-get install chromium)`;
}
