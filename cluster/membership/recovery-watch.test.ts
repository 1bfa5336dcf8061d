import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import type { Introduction } from '../links/node-links.ts';
import { RecoveryWatch } from './recovery-watch.ts';

function createIntroduction(clusterId: string, epoch: number): Introduction {
  return { clusterFile: JSON.stringify({ clusterId, epoch }), isFounding: false };
}

describe('a broker node', () => {
  let time: VirtualTime;
  let watch: RecoveryWatch;
  let ofSecond: Introduction | undefined;
  /** The response that node 3 returns. */
  let answer: Introduction | Error | undefined;
  let requestCount: number;
  let linked: number[];
  let ends: number;
  let errors: string[];

  beforeEach(() => {
    [time, answer, requestCount, ends, errors] = [new VirtualTime(), undefined, 0, 0, []];
    [linked, ofSecond] = [[], undefined];
    watch = new RecoveryWatch({
      others: [2, 3],
      getLinkedNodes: () => Promise.resolve(linked),
      getLocalIntroduction: () => createIntroduction('aa', 5),
      fetchIntroduction: async (node) => {
        requestCount++;
        if (answer instanceof Error) throw answer;
        return node === 3 ? answer : ofSecond;
      },
      timers: time,
      log: { ...NOOP_LOGGER, error: (message) => void errors.push(message) },
      shutDown: () => {
        ends++;
      },
    });
  });

  it('exits with the reason, without opening a log, if the cluster was recovered without it', async () => {
    answer = createIntroduction('aa', 6);
    await assert.rejects(watch.assertCurrentEpoch(), /will not open its logs/);
    assert.equal(ends, 1);
    assert.match(errors.join(), /from before the cluster was recovered.*move its data directory/);
  });

  it('exits when a recovered node responds later, even after a failed query', async () => {
    await watch.assertCurrentEpoch();
    answer = new Error('the thread is busy');
    await time.advance(10_000);
    assert.equal(ends, 0);
    answer = createIntroduction('aa', 6);
    await time.advance(2000);
    assert.equal(ends, 1);
  });

  it('keeps running alongside nodes from its own epoch, an older epoch, another cluster or no cluster', async () => {
    const empty = { clusterFile: '', isFounding: false };
    for (answer of [
      createIntroduction('aa', 5),
      createIntroduction('aa', 4),
      createIntroduction('bb', 6),
      empty,
    ]) {
      await watch.assertCurrentEpoch();
      await time.advance(2000);
    }
    assert.deepEqual([ends, errors, requestCount], [0, [], 16]);
  });

  it('exits if most nodes belong to the same other cluster, but not if they disagree', async () => {
    [answer, ofSecond] = [createIntroduction('bb', 1), createIntroduction('cc', 1)];
    await watch.assertCurrentEpoch();
    assert.equal(ends, 0);
    ofSecond = createIntroduction('bb', 1);
    await time.advance(2000);
    assert.equal(ends, 1);
    assert.match(errors.join(), /belongs to a different cluster/);
  });

  it('queries only the nodes that have no Link to it', async () => {
    linked = [2, 3];
    await watch.assertCurrentEpoch();
    await time.advance(10_000);
    assert.equal(requestCount, 0);
    linked = [2];
    await time.advance(2000);
    assert.equal(requestCount, 1);
  });

  it('queries no nodes before it is admitted or after it stops', async () => {
    await time.advance(10_000);
    assert.equal(requestCount, 0);
    await watch.assertCurrentEpoch();
    watch.stop();
    await time.advance(10_000);
    assert.equal(requestCount, 2);
  });
});
