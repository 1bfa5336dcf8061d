/**
 * Reads the state of another process. A PID alone does not tell us much: a killed process keeps its PID until its
 * parent reaps it, which may never happen with a poorly behaved init, and PIDs can be reused.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';

/** False on macOS, where `ps` and `lsof` provide the information instead. */
export const HAS_PROC: boolean = existsSync('/proc/self/stat');
/** A service's PATH may lack these programs, and their output depends on the locale and time zone. */
export const PROCESS_TOOL_ENV: NodeJS.ProcessEnv = {
  PATH: '/bin:/usr/bin:/usr/sbin',
  LC_ALL: 'C',
  TZ: 'UTC',
  // The app's tests import this file, and Expo's types require this variable.
  NODE_ENV: 'production',
};

interface ProcessState {
  /** The start time, in a format that depends on the system. Together with the PID, it uniquely identifies a process. */
  readonly startedAt: string;
  /** True if all of its threads have exited, which releases every file and lock that it held. */
  readonly isDead: boolean;
  /** True if the process was just killed, so its main thread has exited and the others are about to. */
  readonly isDying: boolean;
  /** True if a signal such as SIGSTOP has suspended the process. */
  readonly isSuspended: boolean;
}

/** Returns undefined if the process does not exist or its state cannot be read. */
export function readProcessState(pid: number): ProcessState | undefined {
  if (!HAS_PROC) return readStateWithPs(pid);
  let stat: string;
  try {
    stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return undefined;
  }
  // Parse from the third field onward, because the second field is the command name, which can contain any character.
  // See proc(5).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state = '', threads = '', startedAt = ''] = [fields[0], fields[17], fields[19]];
  const hasEnded = state === 'Z' || state === 'X';
  const isLast = Number(threads) <= 1;
  return {
    startedAt,
    isDead: hasEnded && isLast,
    isDying: hasEnded && !isLast,
    isSuspended: state === 'T',
  };
}

function readStateWithPs(pid: number): ProcessState | undefined {
  const { status, stdout } = spawnSync('ps', ['-o', 'stat=', '-o', 'lstart=', '-p', String(pid)], {
    env: PROCESS_TOOL_ENV,
    encoding: 'utf8',
  });
  if (status !== 0) return undefined;
  const [state = '', ...start] = stdout.trim().split(/\s+/);
  const isDead = state.startsWith('Z');
  return {
    startedAt: start.join(' '),
    isDead,
    isDying: !isDead && state.includes('E'),
    isSuspended: state.startsWith('T'),
  };
}
