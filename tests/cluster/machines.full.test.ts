// @requires cc namespaces
// @no-rerun
// @gate
/** Runs the short version of `npm run nemesis -- --nodes 3`. It needs its own network, so it has to run in its own process. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';
import { listFaults } from './machine-faults.ts';

const NEMESIS = fileURLToPath(new URL('../system/crashes/nemesis.ts', import.meta.url));

describe('three machines', () => {
  it('lose no message in a partition or when all three lose power', async () => {
    const command = [NEMESIS, '--nodes', '3', '--faults', String(listFaults(3).length)];
    const output = await new Promise<string>((done, fail) =>
      execFile(process.execPath, command, (error, out, errors) =>
        error === null ? done(out) : fail(new TypeError(`${out}\n${errors}`)),
      ),
    );
    const result = JSON.parse(output.trim().split('\n').at(-1) ?? '') as Record<string, unknown>;
    assert.equal(result['good'], true, output);
    assert.ok(Number(result['committed']) > 100, output);
    assert.match(output, /the power of \d, \d, \d was cut, [1-9]\d* writes were lost/);
    assert.match(output, /nothing went from/);
  });
});
