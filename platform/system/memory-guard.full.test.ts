// @requires namespaces
/** Needs Linux, because the guard measures processes in /proc. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { GIB } from '../../core/units.ts';
import { killAll, runIsolated, type Program, type ProgramResult } from './isolated-process.ts';
import { MemoryGuard } from './memory-guard.ts';

describe('a child process that runs out of memory', () => {
  const directory = mkdtempSync(join(tmpdir(), 'parley-guard-'));
  const timers = new VirtualTime();
  let usedBytes = 0;
  const findLimit = () => ({ bytes: GIB, readUsedBytes: () => usedBytes });
  const guard = new MemoryGuard({ findLimit, timers });
  after(() => {
    killAll();
    rmSync(directory, { recursive: true });
  });

  function write(name: string, code: string): string {
    const path = join(directory, name);
    writeFileSync(path, `const fs = require('fs'); process.chdir(__dirname); ${code}`);
    return path;
  }

  function run(name: string, code: string, more: Partial<Program> = {}): Promise<ProgramResult> {
    const path = write(name, `fs.readFileSync(0); ${code}`);
    return runIsolated({ path, input: '', msMax: 60_000, priority: 0, ...more }, guard);
  }

  it('is the first choice of the kernel', async () => {
    const { lines } = await run(
      'score.cjs',
      "console.log(+fs.readFileSync('/proc/self/oom_score_adj'))",
    );
    assert.deepEqual(lines, ['1000']);
  });

  it('can print a Unicode line separator inside a line of JSON', async () => {
    const { lines } = await run('json.cjs', String.raw`console.log(JSON.stringify('a\u2028b'))`);
    assert.deepEqual(lines, ['"a\u2028b"']);
  });

  it('is stopped before the limit, also for the memory of its own child, while a smaller one continues', async () => {
    const hold = (name: string, mb: number): string =>
      `global.held = Buffer.alloc(${mb}e6, 1); fs.writeFileSync('${name}', '');
       setInterval(() => fs.existsSync('end') && process.exit(), 20);`;
    write('decoder.cjs', hold('large', 150));
    const small = run('small.cjs', hold('small', 40));
    const large = run(
      'large.cjs',
      "require('child_process').spawnSync(process.execPath, ['decoder.cjs'])",
    );
    await waitFor(() => ['small', 'large'].every((name) => existsSync(join(directory, name))));
    usedBytes = 0.89 * GIB;
    await timers.advance(1000);
    usedBytes = 0.91 * GIB;
    await timers.advance(100);
    assert.match((await large).memoryFailure, /memory limit of 1024 MiB: raise/);
    write('end', '');
    assert.equal((await small).memoryFailure, '');
  });

  it('is told apart from one that timed out', async () => {
    const full = await run('heap.cjs', 'for (const all = []; ; ) all.push(Array(1e4).fill(0));', {
      heapMb: 16,
    });
    assert.match(full.memoryFailure, /heap of 16 MiB/);
    const killed = await run('killed.cjs', "process.kill(process.pid, 'SIGKILL')");
    assert.match(killed.memoryFailure, /ran out of memory/);
    const late = await run('late.cjs', 'setInterval(() => 0, 100)', { msMax: 1 });
    assert.equal(late.memoryFailure, '');
  });
});
