// @covers cli/capacity
/** Runs `parley capacity` as an operator would. Speed is not asserted, because the machine may be busy. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import type { Plan, PlanRequest } from '../../../cli/capacity/plan.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import type { MachineCapacity } from '../../../cli/capacity/measure-machine.ts';

const PARLEY = fileURLToPath(new URL('../../../tools/parley.ts', import.meta.url));

describe('parley capacity', function () {
  this.timeout(400_000);
  let folder = '';

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-operator-'));
    mkdirSync(join(folder, 'data'));
    // If the trial run inherited these settings from the real server, it would fail to start.
    writeFileSync(join(folder, 'data.env'), "PARLEY_SIGNUP='closed'\n");
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** If `interruptAt` is given, sends Ctrl-C as soon as the output matches it. */
  async function capacity(flags: string, interruptAt?: RegExp) {
    const env = {
      ...CLEAN_ENV,
      PARLEY_DATA_DIR: join(folder, 'data'),
      PARLEY_POSTGRES_URL: `postgresql://parley@localhost/parley?host=${folder}`,
    };
    const child = spawn(process.execPath, [PARLEY, 'capacity', ...flags.split(' ')], { env });
    let [out, stderr] = ['', ''];
    child.stdout.on('data', (bytes: Buffer) => (out += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => {
      stderr += bytes.toString();
      if (interruptAt?.test(stderr) === true && !child.killed) child.kill('SIGINT');
    });
    await once(child, 'close');
    return { status: child.exitCode, out, said: stderr };
  }

  function leftNothing(): void {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    assert.deepEqual(names.toSorted(), ['data', 'data.env']);
  }

  it('measures with its own server next to the data directory, and leaves nothing behind', async () => {
    const { status, out, said: stderr } = await capacity('--steps 2 --json');
    assert.equal(status, 0, stderr);
    assert.ok(stderr.includes(`a temporary server in ${folder}.`), stderr);
    const { users, limits, tried } = JSON.parse(out) as MachineCapacity;
    assert.ok(tried.some((one) => one.messagesPerSecond > 0 && one.cores > 0 && one.p99Ms > 0));
    assert.equal(users, Math.min(...limits.map((one) => one.users)));
    leftNothing();
  });

  it('leaves nothing behind after Ctrl-C', async () => {
    const { status, said: stderr } = await capacity('--no-search', /Measuring/);
    assert.equal(status, 1);
    assert.match(stderr, /the measurement was interrupted/);
    leftNothing();
  });

  it('prints nodes, disks and P99 with the inputs, in human- and machine-readable form', async () => {
    const flags = '--users 0.1M --messages-per-day 1,000,000 --nodes 3';
    const { out } = await capacity(flags);
    for (const line of [/^nodes +3, /m, /^disks +173 GB/m, /^P99 +[\d.,]+ ms/m, /sends 10 m/])
      assert.match(out, line);
    assert.doesNotMatch(out, /SLABS/);
    const plan = JSON.parse((await capacity(`${flags} --json`)).out) as Plan & {
      inputs: PlanRequest;
    };
    assert.deepEqual([plan.nodes, plan.connections, plan.inputs.users], [3, 20_000, 100_000]);
  });

  it('prints an unknown fit above the simulated sizes, and the costs on request', async () => {
    const { out } = await capacity('--users 2M --nodes 200 --show-costs');
    assert.match(out, /^It is unknown whether 2,000,000 users fit on 200 nodes.*SLABS/ms);
  });

  it('rejects invalid input with the cause before measuring', async () => {
    const refused = [
      ['--nodes 5', 2, /--nodes requires --users/],
      ['--users 2 million', 2, /too many arguments.*\n.*Quote values/],
      ['--users 1M --shards 10', 2, /power of two/],
      [`--users 1M --costs ${folder}/none`, 1, /cannot read .*none \(ENOENT\)/],
      [`--save-costs ${folder}/data.env`, 1, /not a regular file/],
    ] as const;
    for (const [flags, wanted, cause] of refused) {
      const { status, said: stderr } = await capacity(flags);
      assert.match(stderr, cause);
      assert.equal(status, wanted, flags);
    }
    leftNothing();
  });
});
