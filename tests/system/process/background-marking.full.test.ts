// @requires linux
// @covers platform/system/background-marking server/threads/heap-flags server/threads/large-heaps
/** Background marking relies on undocumented behavior of V8. This file checks that behavior on the Node that runs it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { after, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import type { MarkingState } from '../../../platform/system/background-marking.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { findRepeatedSeeds } from './random-seeds.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

/** Both are relative to the size of the live heap. */
interface Collection {
  readonly heapSize: number;
  /** The share that helper threads had marked before the final pause. The heap's thread marks the rest, in steps or in that pause. */
  readonly helperShare: number;
}

const PROGRAM = join(import.meta.dirname, 'large-heap-program.ts');
const LIVE_MB_MIN = 200;
const WAIT_MS = 120_000;

/** Returns the full collections of the large heap, from V8's trace. `load` holds the program's arguments. */
async function collect(state: MarkingState, load: number[]): Promise<Collection[]> {
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    ['--no-warnings', '--expose-gc', PROGRAM, ...load.map(String)],
    { maxBuffer: Infinity, timeout: WAIT_MS },
  );
  // V8 reports an unknown flag here.
  assert.equal(stderr, state);
  const found: { beforeMb: number; afterMb: number; helperMb: number }[] = [];
  const helperKb = new Map<string, number>();
  for (const [, heap = '', line = ''] of stdout.matchAll(/^\[\d+:(0x\w+)\S* (.*)/gm)) {
    const [, kb] = /Schedule: .*concurrent (\d+)KB/.exec(line) ?? [];
    if (kb !== undefined) helperKb.set(heap, Number(kb));
    const [, before, remaining] = /Mark-Compact.*? ([\d.]+) \(.*? -> ([\d.]+) /.exec(line) ?? [];
    if (remaining === undefined) continue;
    const helperMb = (helperKb.get(heap) ?? 0) / 1024;
    found.push({ beforeMb: Number(before), afterMb: Number(remaining), helperMb });
    helperKb.delete(heap);
  }
  const large = found.filter(({ afterMb }) => afterMb >= LIVE_MB_MIN);
  const liveMb = Math.min(...large.map(({ afterMb }) => afterMb));
  // The program forces the first collection, and another can be running when the trace starts.
  const collections = large.slice(-Number(load[1]));
  assert.ok(large.length > collections.length, `too few collections: ${JSON.stringify(found)}`);
  return collections.map(({ beforeMb, helperMb }) => ({
    heapSize: beforeMb / liveMb,
    helperShare: helperMb / liveMb,
  }));
}

describe('background marking', function () {
  this.timeout(2 * WAIT_MS);

  it('leaves nine tenths of the marking of a large heap to a helper thread', async () => {
    const collections = await collect('active', [1500, 3, 0]);
    const [, median = 0] = collections.map((one) => one.helperShare).toSorted((a, b) => a - b);
    assert.ok(median > 0.9, JSON.stringify(collections));
  });

  it('bounds the heap while busy threads compete with the helper', async () => {
    const collections = await collect('active', [40_000, 2, 3]);
    const isBounded = collections.every(({ heapSize }) => heapSize < 2.5);
    assert.ok(isBounded, JSON.stringify(collections));
  });

  it('leaves random numbers and hash seeds random, unlike the same flag at launch', async () => {
    assert.deepEqual(await findRepeatedSeeds(), {
      state: 'active',
      hashSeeds: 10,
      repeated: [],
    });
    const { repeated } = await findRepeatedSeeds(['--predictable']);
    assert.equal(repeated.length, 11);
  });

  describe('in a server', () => {
    const ballast = `if (process.argv[1]?.includes('gateway-thread'))
      globalThis.ballast = Array.from({ length: 160 }, () => Array(2 ** 17).fill(0.5));`;
    const LARGE = {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(ballast).replaceAll("'", '%27')}`,
    };
    const server = new ServerUnderTest({});
    const readState = async (): Promise<string | undefined> =>
      /background marking is (.*)/.exec(
        (await new BackupRunner(server).run(['doctor'])).output,
      )?.[1];
    after(() => server.remove());

    it('starts when a heap is large, and doctor says so', async () => {
      await server.start(LARGE, WAIT_MS);
      const isActive = (): boolean => server.log.includes('background marking started');
      await waitFor(isActive, () => server.log, { timeoutMs: WAIT_MS });
      assert.equal(await readState(), 'active');
      await server.stop();
    });

    it('can be turned off', async () => {
      await server.start({ ...LARGE, PARLEY_BACKGROUND_MARKING: 'off' }, WAIT_MS);
      assert.equal(await readState(), 'turned off');
    });
  });
});
