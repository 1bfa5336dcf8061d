/**
 * Runs one of our programs on untrusted, possibly malicious input. The program runs in its own resource-limited process
 * and is killed together with its children. Called only by the launcher (launcher.ts).
 */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { constants, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

export interface Program {
  readonly path: string;
  readonly input: string | Uint8Array;
  readonly msMax: number;
  /** Defaults to 256. */
  readonly heapMb?: number;
  /** Defaults to the lowest priority, which means that the program barely makes progress if the machine is always busy. */
  readonly priority?: number;
}

const running = new Set<() => void>();

/** Kills all running programs. Called once nothing is waiting for their results. */
export function killAll(): void {
  for (const end of running) end();
}

/** Yields the program's output line by line. The output ends early if the program fails or times out. */
export async function* runIsolated({
  path,
  input,
  msMax,
  heapMb = 256,
  priority = constants.priority.PRIORITY_LOW,
}: Program): AsyncGenerator<string> {
  const child = spawn(process.execPath, [`--max-old-space-size=${heapMb}`, path], {
    stdio: ['pipe', 'pipe', 'ignore'],
    // The launcher has only the variables that launcher-client.ts passes on.
    env: { ...process.env, UV_THREADPOOL_SIZE: '2' },
    detached: true,
  });
  const { pid } = child;
  if (pid !== undefined) void lowerPriority(pid, priority);
  const end = (): void => {
    if (pid === undefined) return;
    try {
      process.kill(-pid, 'SIGKILL');
    } catch {
      // All processes in the group have already exited.
    }
  };
  running.add(end);
  const late = setTimeout(end, msMax);
  const ended = new Promise<void>((done, fail) =>
    child.once('close', () => done()).once('error', fail),
  );
  // If the spawn fails, this promise rejects before we have finished reading the output.
  ended.catch(() => undefined);
  child.stdin.on('error', () => undefined);
  child.stdin.end(input);
  try {
    yield* createInterface({ input: child.stdout });
    await ended;
  } finally {
    clearTimeout(late);
    running.delete(end);
    end();
  }
}

/**
 * With autogroup scheduling, Linux divides CPU time between sessions first, and a process's priority only applies
 * within its session. The process is a session leader, so lower the session's priority too. This keeps image processing
 * from delaying messages.
 */
async function lowerPriority(pid: number, priority: number): Promise<void> {
  for (let tries = 0; tries < 5; tries++)
    try {
      setPriority(pid, priority);
      return await writeFile(`/proc/${pid}/autogroup`, String(priority));
    } catch (error) {
      // Only ten autogroup changes are allowed per second. If the system does not use autogroups or the process has
      // exited, there is nothing to do.
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return;
      await pause(110);
    }
}
