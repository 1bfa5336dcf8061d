/** The `backup-scale` benchmark: backs up a tenth of the given megabytes, and then the full amount. Prints one line of JSON. */
import { readFileSync } from 'node:fs';
import { round } from '../../../bench/load/fleet.ts';
import { getProcessTree } from '../../harness/machine.ts';
import { LOAD_SETTINGS } from '../../harness/settings.ts';
import { fillServer } from '../../migration/stored-data.ts';
import { BackupRunner } from './backup-runner.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

type Run = Record<'newMb' | 'seconds' | 'peakRssMb', number>;

async function measure(
  megabytes: number,
): Promise<{ megabytes: number; full: Run; incremental: Run }> {
  const server = new ServerUnderTest({ env: { ...LOAD_SETTINGS, PARLEY_RATE_LIMITS: 'off' } });
  try {
    await server.start();
    const args = ['token', 'create', '--name', 'bench', '--scope', 'server', '--json'];
    const { out } = await new BackupRunner(server).run(args);
    await fillServer(server.url, (JSON.parse(out) as { text: string }).text, megabytes);
    return { megabytes, full: await measureRun(server), incremental: await measureRun(server) };
  } finally {
    await server.remove();
  }
}

async function measureRun(server: ServerUnderTest): Promise<Run> {
  let peakKib = 0;
  const sampler = setInterval(() => {
    peakKib = Math.max(peakKib, ...getProcessTree(server.pid).map(readBackupPeakKib));
  }, 50);
  const startMs = performance.now();
  const { newBytes } = await new BackupRunner(server)
    .create()
    .finally(() => clearInterval(sampler));
  return {
    newMb: round(newBytes / 1e6),
    seconds: round((performance.now() - startMs) / 1000),
    peakRssMb: Math.round((peakKib * 1024) / 1e6),
  };
}

/** Returns 0 for other processes, and for one that has exited. */
function readBackupPeakKib(pid: number): number {
  try {
    if (!readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('backup-process')) return 0;
    return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}

const small = await measure(Math.ceil(Number(process.argv[2]) / 10));
const large = await measure(small.megabytes * 10);
const ratios = {
  timeRatio: round(large.full.seconds / small.full.seconds),
  memoryRatio: round(large.full.peakRssMb / small.full.peakRssMb),
};
process.stdout.write(`${JSON.stringify({ small, large, ...ratios })}\n`);
