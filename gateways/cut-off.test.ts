import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../core/testing/virtual-time.ts';
import { watchCutOff } from './cut-off.ts';

describe('a gateway that reaches no leader', () => {
  it('sends people away after three seconds and then rarely, and nobody for a short while', async () => {
    const time = new VirtualTime();
    const said: string[] = [];
    let isCutOff = false;
    watchCutOff({
      timers: time,
      isCutOff: () => isCutOff,
      sendAway: () => said.push('away'),
      back: () => said.push('back'),
    });
    const after = async (seconds: number, isSo: boolean): Promise<string> => {
      isCutOff = isSo;
      await time.advance(seconds * 1000);
      return said.splice(0).join();
    };
    assert.equal(await after(2, true), '');
    assert.equal(await after(60, false), '');
    assert.equal(await after(3, true), 'away');
    assert.equal(await after(29, true), '');
    assert.equal(await after(1, true), 'away');
    assert.equal(await after(60, false), 'back');
  });
});
