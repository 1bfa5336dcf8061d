/** Runs programs that process untrusted files, spawning them from a dedicated launcher process (see launcher.ts for why). */
import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { threadFile } from '../../core/thread-file.ts';
import type { Order, Outcome } from './launcher.ts';
import type { Program } from './own-process.ts';

const LAUNCHER = fileURLToPath(threadFile('./launcher', import.meta.url));

/** Child processes do not inherit any secrets, only the path to ffmpeg and the scanner, and the trusted certificates. */
const INHERITED = [
  'PATH',
  'NODE_EXTRA_CA_CERTS',
  'NODE_USE_SYSTEM_CA',
  'SSL_CERT_FILE',
  'SSL_CERT_DIR',
];
const CA_FLAG = /^--use-(system|openssl)-ca$/;

interface Waiting {
  readonly done: (lines: readonly string[]) => void;
  readonly failed: (error: Error) => void;
}

const waiting = new Map<number, Waiting>();
let launcher: ChildProcess | undefined;
let nextId = 1;

/** Returns the program's output lines, which are incomplete if it failed or timed out. Rejects if it could not be started. */
export function linesOf(program: Program): Promise<readonly string[]> {
  const by = (launcher ??= started());
  const id = nextId++;
  return new Promise((done, failed) => {
    waiting.set(id, { done, failed });
    by.ref();
    by.channel?.ref();
    by.send({ id, program } satisfies Order, (error) => {
      if (error !== null) take(id)?.failed(error);
    });
  });
}

function started(): ChildProcess {
  const child = fork(LAUNCHER, {
    execArgv: ['--max-old-space-size=128'],
    env: inheritedEnvironment(),
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  child.on('message', (outcome: Outcome) => {
    const { id, lines, fault } = outcome;
    const waits = take(id);
    if (fault === undefined) waits?.done(lines);
    else waits?.failed(new Error(fault));
  });
  const ended = (): void => {
    if (launcher !== child) return;
    launcher = undefined;
    for (const id of [...waiting.keys()])
      take(id)?.failed(new Error('the launcher process has exited'));
  };
  child.once('error', ended).once('exit', ended);
  return child;
}

function inheritedEnvironment(): NodeJS.ProcessEnv {
  const flags = [...process.execArgv, ...(process.env['NODE_OPTIONS'] ?? '').split(/\s+/)];
  return {
    ...Object.fromEntries(INHERITED.map((name) => [name, process.env[name]])),
    NODE_OPTIONS: flags.filter((flag) => CA_FLAG.test(flag)).join(' '),
  };
}

/** An idle launcher must not keep the server from exiting. */
function take(id: number): Waiting | undefined {
  const waits = waiting.get(id);
  waiting.delete(id);
  if (waiting.size === 0) {
    launcher?.unref();
    launcher?.channel?.unref();
  }
  return waits;
}
