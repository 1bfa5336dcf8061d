// @gate
// @group processes
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { runProgram, stopIdleLauncher } from './launcher-client.ts';

/** On a busy machine, a process at the lowest priority gets 1% of a core or less. */
const LOWEST_MS_MAX = 120_000;

/** Prints its own priority once that has dropped to the minimum, or after ten seconds. */
const PROGRAM = `
import { existsSync, readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
const session = '/proc/self/autogroup';
const read = () => (existsSync(session) ? readFileSync(session, 'utf8').trim() : 'nice 19');
for (let i = 0; i < 500 && !(getPriority() === 19 && read().endsWith('nice 19')); i++)
  await new Promise((done) => setTimeout(done, 20));
console.log(getPriority());
console.log(read());
`;

/** Sends its parent the same termination signals that a terminal would send. */
const SIGNALLING = `
process.kill(process.ppid, 'SIGINT');
process.kill(process.ppid, 'SIGTERM');
await new Promise((done) => setTimeout(done, 100));
console.log('done');
`;

describe('a process that inspects untrusted files', () => {
  it('runs to completion despite a signal that the server also receives', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'parley-own-process-'));
    try {
      const path = join(directory, 'program.mjs');
      writeFileSync(path, SIGNALLING);
      const priority = constants.priority.PRIORITY_NORMAL;
      const { lines } = await runProgram({ path, input: '', msMax: 10_000, priority });
      assert.deepEqual(lines, ['done']);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('keeps its launcher while it runs, and gets a new one after an idle launcher was stopped', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'parley-own-process-'));
    try {
      const path = join(directory, 'program.mjs');
      writeFileSync(path, 'console.log(process.ppid)');
      const program = {
        path,
        input: '',
        msMax: 10_000,
        priority: constants.priority.PRIORITY_NORMAL,
      };
      const running = runProgram(program);
      stopIdleLauncher();
      const first = await running;
      stopIdleLauncher();
      const second = await runProgram(program);
      assert.equal(new Set([...first.lines, ...second.lines]).size, 2);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('runs at idle CPU priority, as does its session', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'parley-own-process-'));
    try {
      const path = join(directory, 'program.mjs');
      writeFileSync(path, PROGRAM);
      const { lines } = await runProgram({ path, input: '', msMax: LOWEST_MS_MAX });
      assert.equal(lines[0], String(constants.priority.PRIORITY_LOW));
      assert.match(lines[1] ?? '', /nice 19$/);
    } finally {
      rmSync(directory, { recursive: true });
    }
  }).timeout(LOWEST_MS_MAX);
});
