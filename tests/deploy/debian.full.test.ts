// @requires dpkg git-history mmdebstrap namespaces nspawn
// @lock npm-pack
// @covers deploy/debian deploy/licenses tools/release docs/install/production.md
/**
 * Runs the Debian package under systemd on Debian 12, with the commands of the manual. The machines have no network, so
 * Caddy, ffmpeg and libatomic1 are preinstalled, and Caddy signs its own certificate. uWebSockets.js is only on GitHub, so
 * the package contains a fake, which does not load on the machines. .ci/smoke/debian checks the real library.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import { readProgramVersion } from '../../platform/system/version.ts';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { writeFakeUws } from '../../tools/release/testing/fake-uws.ts';
import { UWS_RELEASE } from '../../tools/release/uws.ts';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import { parseBlocks, ROOT } from '../manual/blocks.ts';
import { buildDebianSystem, buildReleasedPackage } from './debian-cache.ts';
import { assertLockedVersions, listInstalledPackages } from './installed-packages.ts';
import { RETRY, Machine, ChatPair, type Mount } from './machine.ts';

const PRODUCTION = 'docs/install/production.md';
const BACKUPS = 'docs/operate/backup-and-restore.md';
const RECOVERY = 'docs/operate/recover-from-a-failure.md';
const UPGRADES = 'docs/operate/upgrades.md';
const PREINSTALLED = [
  'systemd-sysv',
  'dbus',
  'sudo',
  'curl',
  'ca-certificates',
  'caddy',
  'ffmpeg',
  'libatomic1',
];
const SERVER = 'https://chat.example.org';
const SETTINGS = '/etc/parley/parley.env';
const BUILD_TIMEOUT_MS = 20 * 60_000;

let folder = '';
let system = '';
let mounts: readonly Mount[];
let machine: Machine;
let chat: ChatPair;

describe('the Debian package', () => {
  before(function () {
    this.timeout(BUILD_TIMEOUT_MS);
    folder = mkdtempSync(join(tmpdir(), 'parley-debian-'));
    system = buildDebianSystem('bookworm', PREINSTALLED);
    const uws = join(folder, 'uws');
    writeFakeUws(uws, UWS_RELEASE.version);
    execFileSync('npm', ['run', '-s', 'deb', '--', join(folder, 'dist'), '--uws', uws], {
      cwd: ROOT,
    });
    mkdirSync(join(folder, 'backups'));
    mounts = [
      { from: join(folder, 'dist'), to: '/dist', isReadOnly: true },
      { from: buildReleasedPackage(LATEST_RELEASE.commit), to: '/released', isReadOnly: true },
      { from: join(folder, 'backups'), to: '/mnt/backups' },
    ];
  });

  afterEach(async function () {
    if (this.currentTest?.state === 'failed')
      process.stderr.write((await machine.tryShell('journalctl -n 40 -u "parley*"')).output);
  });

  after(async () => {
    await machine?.kill();
    rmSync(folder, { recursive: true, force: true });
  });

  describe('on a new machine', () => {
    before(replaceMachine);

    it('installs without starting or creating data, and explains how to start', async () => {
      assert.match(await install(), /systemctl enable --now parley/);
      assert.equal(await readProperty('ActiveState'), 'inactive');
      assert.equal(await machine.sh('ls -A /var/lib/parley'), '');
      assert.equal(await machine.sh('stat -c "%U:%G %a" /etc/parley'), 'root:parley 750\n');
      assert.ok(
        existsSync(machine.toHostPath('/usr/share/doc/parley/docs/reference/configuration.md')),
      );
    });

    it('runs Node 26, and depends on every library that its Node needs', async () => {
      const node = '/usr/lib/parley/bin/node';
      assert.match(await machine.sh(`${node} --version`), /^v26\./);
      const names = (await machine.sh(`ldd ${node}`)).match(/\S+(?= => )/g) ?? [];
      const owners = await machine.sh(
        `dpkg --search ${names.map((name) => `'*/${name}'`).join(' ')}`,
      );
      const needed = new Set(owners.match(/^[^:\s]+(?=:)/gm));
      const depends = await machine.sh(`dpkg-query --show --showformat='\${Depends}' parley`);
      assert.ok(needed.has('libc6'), owners);
      assert.deepEqual([...needed.difference(new Set(depends.split(/[ ,]+/)))], []);
    });

    it('contains only the versions in the lock file', () => {
      assertLockedVersions(machine.toHostPath('/usr/lib/parley'));
    });

    it('lists the license of everything that it contains in its copyright file', () => {
      const copyright = readFileSync(machine.toHostPath('/usr/share/doc/parley/copyright'), 'utf8');
      for (const name of listInstalledPackages(machine.toHostPath('/usr/lib/parley')))
        assert.ok(copyright.includes(`\n${name}`), name);
      for (const notice of [
        /^Copyright: Parley contributors/m,
        /^web-push \S+ \(MPL-2\.0\)/m,
        /libvips +\| LGPLv3/,
        /PostgreSQL Global Development Group/,
        /--- RocksDB ---/,
        /--- BoringSSL ---/,
        /SIL OPEN FONT LICENSE/,
        /^Node\.js is licensed/m,
      ])
        assert.ok(notice.test(copyright), String(notice));
    });

    it('shows its version to other users and tells them to use sudo for anything else', async () => {
      assert.equal(
        await machine.sh('sudo -u nobody parley --version'),
        `${readProgramVersion()}\n`,
      );
      const { code, output } = await machine.tryShell('sudo -u nobody parley status');
      assert.equal(code, 1);
      assert.match(output, /use sudo parley status/);
    });

    it('rejects a setting without an equals sign instead of ignoring it', async () => {
      await machine.sh(`echo 'PARLEY_SIGNUP: invite' >>${SETTINGS}`);
      const { code, output } = await machine.tryShell('parley status');
      await machine.sh(`sed -i '$d' ${SETTINGS}`);
      assert.equal(code, 78);
      assert.match(output, /parley\.env, line \d+: expected NAME=value/);
    });

    it('serves invited users over TLS after the steps of the production guide', async () => {
      await setUpServer();
      await chat.assertComplete(SERVER);
      assert.match(await follow(PRODUCTION, 'sudo cat'), /^.+\n$/);
      assert.ok((await follow(PRODUCTION, 'grep /setup#')).includes(`${SERVER}/setup#`));
      await assert.rejects(machine.call(`${SERVER}/metrics`), /error: 403/);
      await assertInviteOnly();
    });

    it('keeps running when a child process is killed', async () => {
      // Limitation: The container has no memory controller, so the kill does not come from the kernel.
      assert.equal(await readProperty('OOMPolicy'), 'continue');
      const pid = await readProperty('MainPID');
      await machine.sh('kill -KILL $(head -1 /var/lib/parley/data/postgres/postmaster.pid)');
      await waitForSuccess(
        () => machine.sh('journalctl -u parley | grep "PostgreSQL exited"'),
        RETRY,
      );
      await assertChatWorks('after PostgreSQL was killed');
      assert.equal(await readProperty('MainPID'), pid);
    });

    it('restarts after a crash', async () => {
      await machine.sh(`kill -KILL ${await readProperty('MainPID')}`);
      await assertChatWorks('after the crash');
      assert.equal(await readProperty('NRestarts'), '1');
    });

    it('stops cleanly at shutdown, and starts at boot', async () => {
      await machine.powerOff();
      await boot();
      await assertChatWorks('after the reboot');
      assert.match(
        await machine.sh('journalctl --boot=-1 -n 4 -u parley'),
        /Deactivated successfully/,
      );
    });

    it('does not keep restarting with an invalid setting', async () => {
      await machine.sh(`echo PARLEY_HTTP_PORT=none >>${SETTINGS}; systemctl restart parley`);
      await waitForSuccess(() => machine.sh('systemctl is-failed parley'), RETRY);
      await machine.sh(`sed -i '$d' ${SETTINGS}`);
      assert.equal(await readProperty('ExecMainStatus'), '78');
      assert.equal(await readProperty('NRestarts'), '0');
    });

    it('creates and tests a backup, and leaves no files that belong to root', async () => {
      await follow(BACKUPS, 'sudo install -d');
      addSettings(readCode(BACKUPS, 'PARLEY_BACKUP_TO=/'));
      await follow(BACKUPS, 'systemctl restart');
      const listed = await waitForSuccess(async () => {
        const list = await follow(BACKUPS, 'sudo parley backup list');
        assert.match(list, /(passed|FAILED) on/);
        return list;
      }, RETRY);
      assert.match(listed, /passed on/);
      assert.equal(await machine.sh('find /var/lib/parley /mnt/backups/parley ! -user parley'), '');
    });

    it('restores the backup on another machine, where its user has another UID', async () => {
      const uid = await machine.sh('id -u parley');
      await machine.sh(`cp /var/lib/parley/data.* ${SETTINGS} /mnt/backups`);
      await replaceMachine();
      await machine.sh('useradd --system other; mv /mnt/backups/*.* .');
      await install();
      assert.notEqual(await machine.sh('id -u parley'), uid);
      await follow(RECOVERY, 'sudo chown');
      await follow(RECOVERY, 'sudo parley restore');
      await follow(RECOVERY, 'systemctl enable');
      await setUpTls();
      await assertChatWorks('after the restore');
      await waitForSuccess(() => follow(PRODUCTION, 'parley doctor'), RETRY);
    });
  });

  describe(`on a machine that runs ${LATEST_RELEASE.name}`, () => {
    before(async () => {
      await replaceMachine();
      await machine.sh('rm -rf /mnt/backups/parley; sudo apt install /released/*.deb');
      // That release's guide has this line, because its default is open sign-up.
      addSettings('PARLEY_SIGNUP=invite');
      await setUpServer();
      await follow(BACKUPS, 'sudo install -d');
    });

    it('upgrades the running server, and keeps its settings and messages', async () => {
      addSettings(readCode(UPGRADES, 'PARLEY_UPGRADE=hold'));
      await waitForSuccess(() => follow(UPGRADES, 'sudo parley backup to'), RETRY);
      const settings = await machine.sh(`cat ${SETTINGS}`);
      await install();
      await assertChatWorks('after the upgrade');
      await assertRunningVersion(readProgramVersion());
      assert.equal(await readFeatureLevel(), LATEST_RELEASE.featureLevel);
      assert.equal(await readProperty('NeedDaemonReload'), 'no');
      assert.equal(await machine.sh(`cat ${SETTINGS}`), settings);
      await assertInviteOnly();
    });

    it('rolls back the held upgrade', async () => {
      await machine.sh(readCode(UPGRADES, '--allow-downgrades').replace(/<.*>/, 'released/*'));
      await assertChatWorks('after the rollback');
      await assertRunningVersion(LATEST_RELEASE.reportedVersion);
    });

    it('finishes the upgrade without the hold', async () => {
      await machine.sh(`sed -i /^PARLEY_UPGRADE=/d ${SETTINGS}`);
      addSettings('PARLEY_BACKUP_TO=off\n');
      await install();
      await assertChatWorks('after the finished upgrade');
      await waitForSuccess(() => machine.sh('sudo parley doctor'), RETRY);
      assert.equal(await readFeatureLevel(), FEATURE_LEVEL_MAX);
    });

    it('restarts an instance of parley@.service when the package is replaced', async () => {
      const isReady = 'curl -fsS http://127.0.0.1:443/readyz';
      // Port 443 also checks the unit's capability to bind privileged ports.
      await machine.sh(`systemctl stop caddy
      printf 'PARLEY_HTTP_PORT=443\\nPARLEY_GRPC_PORT=8181\\n' | sudo -u parley tee /var/lib/parley/node-4.env
      systemctl enable --now parley@4`);
      await waitForSuccess(() => machine.sh(isReady), RETRY);
      const pid = await readProperty('MainPID', 'parley@4');
      await machine.sh('dpkg --unpack /dist/*.deb');
      await assertStopped();
      await machine.sh('dpkg --configure parley');
      await waitForSuccess(() => machine.sh(`${isReady}; parley status`), RETRY);
      assert.notEqual(await readProperty('MainPID', 'parley@4'), pid);
    });

    it('stops on removal, keeps the data and the key on purge, and says so', async () => {
      assert.match(await machine.sh('apt remove parley'), /in \/var\/lib\/parley .* were kept/);
      await assertStopped();
      assert.equal(await machine.sh('find /etc/systemd -name "parley*"'), '');
      assert.ok(existsSync(machine.toHostPath(SETTINGS)));
      const files = 'find /var/lib/parley -type f | sort | xargs cksum | cksum';
      const kept = await machine.sh(files);
      assert.match(await machine.sh('apt purge parley'), /in \/var\/lib\/parley .* were kept/);
      for (const gone of ['/etc/parley', '/usr/lib/parley', '/usr/bin/parley'])
        assert.ok(!existsSync(machine.toHostPath(gone)), gone);
      assert.equal(await machine.sh(files), kept);
    });

    it('still has all messages after a reinstall', async () => {
      await install();
      await machine.sh('systemctl start caddy parley');
      await assertChatWorks('after the reinstall');
    });
  });
});

/** Only the packages and /mnt/backups survive. */
async function replaceMachine(): Promise<void> {
  await machine?.kill();
  const root = join(folder, 'root');
  rmSync(root, { recursive: true, force: true });
  mkdirSync(root);
  execFileSync('tar', ['--numeric-owner', '--exclude=./dev/*', '-xf', system], { cwd: root });
  writeFileSync(join(root, 'etc/hostname'), 'chat\n');
  writeFileSync(join(root, 'etc/hosts'), '127.0.0.1 localhost chat chat.example.org\n');
  writeFileSync(join(root, 'etc/resolv.conf'), '');
  // These options answer the prompts as the manual instructs.
  writeFileSync(
    join(root, 'etc/apt/apt.conf'),
    'APT::Get::Assume-Yes "true"; DPkg::Options { "--force-confold"; };\n',
  );
  await boot();
}

async function boot(): Promise<void> {
  machine = await Machine.boot(join(folder, 'root'), mounts);
  chat?.moveTo(machine);
}

/** The host has already built the package. */
function install(): Promise<string> {
  return machine.sh(readCode(PRODUCTION, 'apt install ./').replace('npm run deb\n', ''));
}

async function setUpServer(): Promise<void> {
  addSettings(readCode(PRODUCTION, 'PARLEY_PUBLIC_URL='));
  await follow(PRODUCTION, 'systemctl enable');
  await waitForSuccess(() => follow(PRODUCTION, 'parley status'), RETRY);
  await setUpTls();
  const invite = async (): Promise<string> => {
    const [link = ''] = /https:\S+/.exec(await follow(PRODUCTION, 'invite create')) ?? [];
    assert.equal(new URL(link).origin, SERVER);
    return new URL(link).searchParams.get('invite') ?? '';
  };
  chat = await ChatPair.create(machine, SERVER, { ana: await invite(), bob: await invite() });
  await follow(PRODUCTION, 'parley user role');
  await chat.send(SERVER, 'after the installation');
}

async function setUpTls(): Promise<void> {
  const site = readCode(PRODUCTION, 'reverse_proxy');
  writeFileSync(
    machine.toHostPath('/etc/caddy/Caddyfile'),
    `{\nlocal_certs\nskip_install_trust\n}\n${site}\n`,
  );
  await follow(PRODUCTION, 'reload caddy');
  await machine.sh(
    'cat /var/lib/caddy/.local/share/caddy/pki/authorities/local/root.crt >>/etc/ssl/certs/ca-certificates.crt',
  );
  await waitForSuccess(
    async () => assert.match(await follow(PRODUCTION, '/readyz'), /^ready$/m),
    RETRY,
  );
}

async function assertChatWorks(message: string): Promise<void> {
  await chat.send(SERVER, message);
  await chat.assertComplete(SERVER);
}

function assertInviteOnly(): Promise<void> {
  const stranger = { username: 'eve', password: 'correct horse' };
  return assert.rejects(machine.call(`${SERVER}/signup`, stranger), /invit/i);
}

async function assertRunningVersion(version: string): Promise<void> {
  const status = JSON.parse(await machine.sh('parley status --json')) as { version: string };
  assert.equal(status.version, version);
}

async function assertStopped(): Promise<void> {
  for (const unit of ['parley', 'parley@4'])
    assert.equal(await readProperty('ActiveState', unit), 'inactive', unit);
}

async function readFeatureLevel(): Promise<number> {
  return Number((await machine.call(`${SERVER}/v1/meta`))['featureLevel']);
}

async function readProperty(name: string, unit = 'parley'): Promise<string> {
  return (await machine.sh(`systemctl show --value --property ${name} ${unit}`)).trim();
}

function addSettings(lines: string): void {
  appendFileSync(machine.toHostPath(SETTINGS), `${lines}\n`);
}

function follow(page: string, excerpt: string): Promise<string> {
  return machine.sh(readCode(page, excerpt));
}

/** Returns the page's first code block that contains the excerpt, or else the first such inline code. */
function readCode(page: string, excerpt: string): string {
  const text = readFileSync(join(ROOT, page), 'utf8');
  const blocks = parseBlocks(page, text).map(({ code }) => code);
  const inline = [...text.matchAll(/`([^`\n]+)`/g)].map(([, code = '']) => code);
  const found = [...blocks, ...inline].find((code) => code.includes(excerpt));
  assert.ok(found !== undefined, `${page} has no code that contains "${excerpt}"`);
  return found;
}
