/** Loaded before unit tests. It keeps them fast by blocking the use of sockets, child processes and temporary folders. */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

function forbid(target: object, methods: readonly string[], action: string): void {
  for (const method of methods)
    Reflect.set(target, method, () => {
      throw new Error(`A unit test must not ${action}. Move this test to a *.int.test.ts file.`);
    });
}

forbid(net.Server.prototype, ['listen'], 'listen on a socket');
forbid(net.Socket.prototype, ['connect'], 'open a connection');
forbid(childProcess.ChildProcess.prototype, ['spawn'], 'start a process');
forbid(childProcess, ['spawnSync', 'execSync', 'execFileSync'], 'start a process');
forbid(fs, ['mkdtemp', 'mkdtempSync'], 'write to the disk');
forbid(fs.promises, ['mkdtemp'], 'write to the disk');
syncBuiltinESMExports();
