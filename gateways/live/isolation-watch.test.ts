import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { watchIsolation } from './isolation-watch.ts';

describe('a gateway that cannot reach any leader', () => {
  it('drains briefly within two seconds and rarely after that, and never during a short disconnect', async () => {
    const time = new VirtualTime();
    const reported: string[] = [];
    let endings = 0;
    let isCutOff = false;
    watchIsolation({
      timers: time,
      isIsolated: () => isCutOff,
      drain: () => reported.push('drain'),
      undrain: () => reported.push('undrain'),
      endStreams: () => endings++,
    });
    const after = async (seconds: number, isSo: boolean): Promise<string> => {
      isCutOff = isSo;
      await time.advance(seconds * 1000);
      return reported.splice(0).join();
    };
    assert.equal(await after(1.25, true), '');
    assert.equal(await after(60, false), '');
    assert.equal(endings, 0);
    assert.equal(await after(1.5, true), 'drain');
    assert.equal(endings, 1);
    assert.equal(await after(4, true), 'undrain');
    assert.equal(await after(25, true), '');
    assert.equal(await after(1, true), 'drain');
    assert.equal(await after(1, false), 'undrain');
    assert.equal(await after(60, false), '');
    assert.equal(endings, 31, 'streams end every second until the leaders return');
  });
});
