/** Runs the conformance program and reads its report. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Report } from '../../../conformance/report.ts';

export const PROGRAM: string = fileURLToPath(
  new URL('../../../conformance/main.ts', import.meta.url),
);

/** Server settings with limits that the suite never reaches. */
export const GENEROUS = {
  PARLEY_ENCRYPTION: 'on',
  PARLEY_FRAME_RATE: '1000000',
  PARLEY_FRAME_BURST: '1000000',
  PARLEY_REQUEST_RATE: '1000000',
};

export async function runConformance(
  flags: readonly string[],
): Promise<{ readonly code: unknown; readonly report: Report }> {
  const child = spawn(process.execPath, [PROGRAM, '--json', ...flags]);
  const [output, problem, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit') as Promise<unknown[]>,
  ]);
  assert.notEqual(output, '', problem);
  return { code, report: JSON.parse(output) as Report };
}

export function listFailures({ cases }: Report): string[] {
  return cases.flatMap(({ number, verdicts }) =>
    Object.entries(verdicts)
      .filter(([, { is }]) => is === 'failed')
      .map(([transport, { why }]) => `${number} on ${transport}: ${why}`),
  );
}
