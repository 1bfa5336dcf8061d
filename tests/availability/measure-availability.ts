/**
 * Runs the faults in private network, mount, IPC and PID namespaces. The machine's own interfaces and firewall are out
 * of reach there, and the kernel removes every process, mount and interface when the run ends.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { installPrograms, ROOT } from './programs.ts';
import type { RunResult } from './report.ts';

const LOGS = join(ROOT, '.parley/availability-logs');
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export async function measureAvailability(
  faults: readonly string[],
  checkout: string = ROOT,
  slowdown = 1,
): Promise<RunResult> {
  installPrograms();
  const folder = mkdtempSync(join(tmpdir(), 'parley-ha-'));
  mkdirSync(join(folder, 'logs'));
  const namespaces = ['--net', '--ipc', '--pid', '--mount-proc', '--kill-child'];
  // Patroni detaches PostgreSQL, so process 1 must reap orphans. A shell does that, but Node does not.
  const init = ['bash', '-c', '"$@"; exit $?', 'init'];
  const program = [process.execPath, join(ROOT, 'tests/availability/isolated-run.ts')];
  const { PARLEY_ELECTION_TIMEOUT_MS } = process.env;
  const child = spawn(
    'unshare',
    [...namespaces, ...init, ...program, folder, checkout, ...faults],
    {
      env: { ...CLEAN_ENV, PARLEY_ELECTION_TIMEOUT_MS, PROBE_SLOWDOWN: String(slowdown) },
      stdio: ['ignore', 'ignore', 'inherit'],
    },
  );
  const stop = (): boolean => child.kill('SIGKILL');
  for (const signal of SIGNALS) process.on(signal, stop);
  try {
    await once(child, 'exit');
    if (child.exitCode !== 0)
      throw new Error(`The run did not finish. The servers' logs are in ${LOGS}.`);
    return JSON.parse(readFileSync(join(folder, 'result.json'), 'utf8')) as RunResult;
  } finally {
    rmSync(LOGS, { recursive: true, force: true });
    cpSync(join(folder, 'logs'), LOGS, { recursive: true });
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
    for (const signal of SIGNALS) process.off(signal, stop);
  }
}
