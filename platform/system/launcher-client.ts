/** Runs programs that process untrusted files, spawning them from a dedicated launcher process (see launcher.ts for why). */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { resolveThreadFile } from '../../core/thread-file.ts';
import type { LaunchRequest, LaunchResult } from './launcher.ts';
import type { Program, ProgramResult } from './isolated-process.ts';

const LAUNCHER = fileURLToPath(resolveThreadFile('./launcher', import.meta.url));

/**
 * Child processes must not inherit any secrets. They only get the path needed to find ffmpeg and the scanner, the
 * compile cache, and the trusted certificates.
 */
const INHERITED = [
  'PATH',
  'NODE_COMPILE_CACHE',
  'NODE_EXTRA_CA_CERTS',
  'NODE_USE_SYSTEM_CA',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
];
const CA_FLAG = /^--use-(system|openssl)-ca$/;

interface PendingRun {
  readonly resolve: (result: ProgramResult) => void;
  readonly reject: (error: Error) => void;
}

const pending = new Map<number, PendingRun>();
let launcher: ChildProcess | undefined;
let nextId = 1;

/** Rejects if the program could not be started. */
export function runProgram(program: Program): Promise<ProgramResult> {
  const by = (launcher ??= startLauncher());
  const id = nextId++;
  return new Promise((resolve, reject) => {
    pending.set(id, { resolve, reject });
    by.ref();
    by.channel?.ref();
    by.send({ id, program } satisfies LaunchRequest, (error) => {
      if (error !== null) takePending(id)?.reject(error);
    });
  });
}

/** Frees the launcher's memory unless a program is running. The next program starts a new launcher. */
export function stopIdleLauncher(): void {
  if (pending.size > 0 || launcher?.connected !== true) return;
  launcher.disconnect();
  launcher = undefined;
}

function startLauncher(): ChildProcess {
  const child = fork(LAUNCHER, {
    execArgv: ['--max-old-space-size=128'],
    env: inheritedEnvironment(),
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  child.on('message', (outcome: LaunchResult) => {
    const waits = takePending(outcome.id);
    if ('result' in outcome) waits?.resolve(outcome.result);
    else waits?.reject(new Error(outcome.fault));
  });
  const ended = (): void => {
    if (launcher !== child) return;
    launcher = undefined;
    for (const id of [...pending.keys()])
      takePending(id)?.reject(new Error('the launcher process has exited'));
  };
  child.once('error', ended).once('exit', ended);
  return child;
}

export function inheritedEnvironment(): NodeJS.ProcessEnv {
  const flags = [...process.execArgv, ...(process.env['NODE_OPTIONS'] ?? '').split(/\s+/)];
  return {
    ...Object.fromEntries(INHERITED.map((name) => [name, process.env[name]])),
    NODE_OPTIONS: flags.filter((flag) => CA_FLAG.test(flag)).join(' '),
  };
}

/** An idle launcher must not keep the server from exiting. */
function takePending(id: number): PendingRun | undefined {
  const waits = pending.get(id);
  pending.delete(id);
  if (pending.size === 0) {
    launcher?.unref();
    launcher?.channel?.unref();
  }
  return waits;
}
