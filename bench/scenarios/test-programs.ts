/** The scenarios that need PostgreSQL servers and other test fixtures. Each is a program in tests/. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { getLaunch, getNodeArguments } from '../../tests/harness/checkout.ts';
import type { BenchOptions, Report } from '../options.ts';

export interface AvailabilityOptions {
  readonly runs: number;
  readonly faults?: readonly string[];
  readonly checkout?: string;
}

/** Returns the exit code. The program prints its own report, which has the worst of the runs instead of medians. */
export async function runAvailability(options: AvailabilityOptions): Promise<number> {
  const { runs, checkout = getLaunch().root, faults = [] } = options;
  const args = [
    ...getNodeArguments('tests/availability/bench.ts'),
    String(runs),
    checkout,
    ...faults,
  ];
  const child = spawn(process.execPath, args, { stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  await once(child, 'exit');
  return child.exitCode ?? 1;
}

export function runRegions({ warm, seconds }: BenchOptions): Promise<Report> {
  return runProgram('tests/regions/bench.ts', [warm, seconds]);
}

export function runPrimaryLoad({ seconds }: BenchOptions): Promise<Report> {
  return runProgram('tests/scale/primary-load-bench.ts', [seconds]);
}

async function runProgram(path: string, values: readonly number[]): Promise<Report> {
  const args = [...getNodeArguments(path), ...values.map(String)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const [output] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  if (child.exitCode !== 0) throw new TypeError('the scenario failed: see the error above');
  return JSON.parse(output) as Report;
}
