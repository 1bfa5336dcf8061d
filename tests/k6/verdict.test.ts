import assert from 'node:assert/strict';
import { before, describe, it } from 'mocha';
import { getBucket } from '../../bench/load/histogram.ts';

interface VerdictModule {
  createVerdict(parts: object[]): { next: { outcome: string; reasons: string[] } };
}

const SETTINGS = {
  USERS: [100],
  MINUTES: 1,
  MINUTE_SECONDS: 60,
  WARM_SECONDS: 30,
  CONNECT_RATE: 100,
  TIMEOUT_SECONDS: 10,
  DELIVERY_P99_MS: 100,
};

describe('the verdict on a step in which the server was too slow', () => {
  let script: VerdictModule;
  before(async () => {
    // The scripts read k6's environment when they load.
    Reflect.set(globalThis, '__ENV', {});
    try {
      const url = import.meta.resolve('../../bench/k6/capacity/verdict.ts');
      script = (await import(url)) as VerdictModule;
    } finally {
      Reflect.deleteProperty(globalThis, '__ENV');
    }
  });

  function advisesMoreCpu(p99Ms: number, lagMs: number, lost = 0): boolean {
    const warmUp = { counts: { finished: 1 }, latency: {}, lag: {}, causes: {} };
    const minute = {
      ...warmUp,
      counts: { finished: 1, lost },
      latency: { [getBucket(p99Ms * 1000)]: 1 },
      lag: { [getBucket(lagMs * 1000)]: 1 },
    };
    const part = { settings: SETTINGS, virtualUsers: 1, problems: [], periods: [warmUp, minute] };
    const { outcome, reasons } = script.createVerdict([part]).next;
    assert.equal(outcome, 'failed');
    return reasons.join(' ').includes('more CPU for k6');
  }

  it('advises more CPU for k6 only if that could let the step pass', () => {
    assert.equal(advisesMoreCpu(150, 30), true);
    assert.equal(advisesMoreCpu(150, 10), false);
    assert.equal(advisesMoreCpu(500, 30), false);
    assert.equal(advisesMoreCpu(150, 30, 1), false);
  });
});
