import assert from 'node:assert/strict';
import childProcess, { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { listChildProcesses } from '../../core/testing/child-processes.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { lockDataDirectory } from './data-directory.ts';
import { readProcessState } from './process-state.ts';

describe('the data directory', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-data-'));
  after(() => rmSync(root, { recursive: true, force: true }));

  it('is created, reported as new only once, and released', () => {
    const path = join(root, 'a', 'b');
    const first = lockDataDirectory(path);
    assert.equal(first.isNew, true);
    writeFileSync(join(path, 'something'), '');
    first.release();
    first.release();
    const second = lockDataDirectory(path);
    assert.equal(second.isNew, false);
    second.release();
    assert.equal(existsSync(join(path, 'lock')), false);
  });
  it('is refused while another process uses it, with the process ID and advice', () => {
    const path = join(root, 'used');
    const owner = lockDataDirectory(path);
    assert.throws(
      () => lockDataDirectory(path),
      (error: Error) => {
        assert.match(
          error.message,
          new RegExp(`in use by process ${process.pid}.*PARLEY_DATA_DIR`),
        );
        return true;
      },
    );
    owner.release();
  });
  it('is taken over from a killed process, even if its pid was reused', async () => {
    const path = join(root, 'stale');
    lockDataDirectory(path).release();
    const child = spawn(process.execPath, ['-e', '']);
    await new Promise((done) => child.once('exit', done));
    for (const lock of [
      `{"pid":${child.pid},"startedAt":"1"}`,
      `{"pid":${process.pid},"startedAt":"1"}`,
      'torn{',
    ]) {
      writeFileSync(join(path, 'lock'), lock);
      lockDataDirectory(path).release();
    }
  });
  it('is taken over from a process that exits while its state is being read', async () => {
    const path = join(root, 'ending');
    lockDataDirectory(path).release();
    const child = spawn(process.execPath, ['-e', '']);
    await once(child, 'exit');
    writeFileSync(join(path, 'lock'), `{"pid":${child.pid},"startedAt":"1"}`);
    const { kill } = process;
    const { readFileSync: read } = fs;
    const { spawnSync } = childProcess;
    let hasEnded = false;
    childProcess.spawnSync = ((program: string, args: string[], options: object) => {
      hasEnded ||= program === 'ps';
      return spawnSync(program, args, options);
    }) as typeof spawnSync;
    process.kill = (pid, signal) => !hasEnded || kill.call(process, pid, signal);
    fs.readFileSync = ((file: string, options: 'utf8') => {
      hasEnded ||= file === `/proc/${child.pid}/stat`;
      return read(file, options);
    }) as typeof fs.readFileSync;
    syncBuiltinESMExports();
    try {
      lockDataDirectory(path).release();
    } finally {
      process.kill = kill;
      childProcess.spawnSync = spawnSync;
      fs.readFileSync = read;
      syncBuiltinESMExports();
    }
  });
  it('is taken over from a killed server that is still a zombie', async () => {
    const path = join(root, 'zombie');
    lockDataDirectory(path).release();
    // The shell execs a program that never reaps its children.
    const parent = spawn('sh', ['-c', 'sleep 60 & echo $!; exec sleep 60']);
    const [output] = (await once(parent.stdout, 'data')) as [Buffer];
    const pid = Number(output.toString());
    const startedAt = readProcessState(pid)?.startedAt ?? assert.fail('it does not run');
    const lock = JSON.stringify({ pid, startedAt });
    writeFileSync(join(path, 'lock'), lock);
    assert.throws(() => lockDataDirectory(path), new RegExp(`in use by process ${pid}`));
    // Until the exec, the parent is a shell, which does reap an exited child.
    await waitFor(() =>
      listChildProcesses(process.pid).some(
        (one) => one.pid === parent.pid && one.command.startsWith('sleep'),
      ),
    );
    process.kill(pid, 'SIGKILL');
    await waitFor(() => readProcessState(pid)?.isDead !== false);
    const taken = lockDataDirectory(path);
    assert.equal(readProcessState(pid)?.isDead, true, 'it still has its number');
    taken.release();
    parent.kill('SIGKILL');
  });
  it('can be locked on a file system without hard links', () => {
    const path = join(root, 'without-links');
    const link = fs.linkSync;
    fs.linkSync = () => {
      throw Object.assign(new Error('EPERM'), { code: 'EPERM' });
    };
    syncBuiltinESMExports();
    try {
      const owner = lockDataDirectory(path);
      assert.throws(() => lockDataDirectory(path), /in use by process/);
      assert.deepEqual(readdirSync(path), ['lock']);
      owner.release();
      for (const left of ['', '{"pid":1,"startedAt":"0"}']) {
        writeFileSync(join(path, 'lock'), left);
        lockDataDirectory(path).release();
      }
      assert.deepEqual(readdirSync(path), []);
    } finally {
      fs.linkSync = link;
      syncBuiltinESMExports();
    }
  });
  it('is not taken from an owner in another container, except by a process that holds the kernel lock', () => {
    const path = join(root, 'elsewhere');
    lockDataDirectory(path).release();
    const lock = join(path, 'lock');
    const other = '{"pid":1,"startedAt":"1","pidNamespace":"pid:[1]"}';
    writeFileSync(lock, other);
    assert.throws(() => lockDataDirectory(path), /process 1 in another container.*remove .*lock/);
    assert.equal(readFileSync(lock, 'utf8'), other);
    // Simulate failing to acquire the kernel lock. The lock file was not replaced, so there is nothing to restore.
    const refused = lockDataDirectory(path, { unseenOwner: 'left' });
    assert.equal(readFileSync(lock, 'utf8'), other);
    refused.release();
    assert.equal(readFileSync(lock, 'utf8'), other);
    const taken = lockDataDirectory(path, { unseenOwner: 'left' });
    taken.claim();
    taken.claim();
    assert.match(readFileSync(lock, 'utf8'), new RegExp(`"pid":${process.pid},`));
    assert.throws(() => lockDataDirectory(path), /in use by process/);
    // The other process may take over the lock in the same way. We must not remove a lock that we no longer own.
    writeFileSync(lock, `{"pid":${process.pid},"startedAt":"1","pidNamespace":"pid:[1]"}`);
    taken.release();
    assert.ok(existsSync(lock));
    assert.deepEqual(readdirSync(path), ['lock']);
  });
  it('restores a lock that another process creates during release', () => {
    const path = join(root, 'given-up');
    const taken = lockDataDirectory(path);
    const lock = join(path, 'lock');
    const other = '{"pid":1,"startedAt":"1","pidNamespace":"pid:[1]"}';
    const rename = fs.renameSync;
    fs.renameSync = (from, to) => {
      fs.renameSync = rename;
      syncBuiltinESMExports();
      writeFileSync(lock, other);
      rename(from, to);
    };
    syncBuiltinESMExports();
    taken.release();
    assert.equal(readFileSync(lock, 'utf8'), other);
  });
  it('restores a lock that a concurrent start has just put in place of a stale one', () => {
    const path = join(root, 'raced');
    lockDataDirectory(path).release();
    const lock = join(path, 'lock');
    writeFileSync(lock, '{"pid":1,"startedAt":"0"}');
    const winner = `{"pid":${process.ppid},"startedAt":""}`;
    const rename = fs.renameSync;
    fs.renameSync = (from, to) => {
      fs.renameSync = rename;
      syncBuiltinESMExports();
      writeFileSync(lock, winner);
      rename(from, to);
    };
    syncBuiltinESMExports();
    assert.throws(() => lockDataDirectory(path), new RegExp(`in use by process ${process.ppid}`));
    assert.equal(readFileSync(lock, 'utf8'), winner);
  });
  it('fails with advice if it cannot be created', () => {
    const file = join(root, 'file');
    writeFileSync(file, '');
    assert.throws(
      () => lockDataDirectory(join(file, 'data')),
      /cannot be created \(ENOTDIR\).*PARLEY_DATA_DIR/,
    );
  });

  it('does not treat leftovers from a killed first start or a fresh volume as data', () => {
    const path = join(root, 'volume');
    mkdirSync(join(path, 'lost+found'), { recursive: true });
    const waiting = ['node-number', 'founding'];
    for (const name of ['cluster.json.tmp', 'cluster.json.0a1b2c.tmp', 'lock.stale.1', ...waiting])
      writeFileSync(join(path, name), '');
    const taken = lockDataDirectory(path);
    assert.equal(taken.isNew, true);
    taken.release();
    writeFileSync(join(path, 'cluster.json'), '');
    const again = lockDataDirectory(path);
    assert.equal(again.isNew, false);
    again.release();
  });
});
