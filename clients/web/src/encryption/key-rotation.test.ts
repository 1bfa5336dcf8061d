import assert from 'node:assert/strict';
import type { EndToEnd } from '@parley/sdk';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { rotateKeys, isRotationPending, markRotationPending } from './key-rotation.ts';

describe('an interrupted key change', () => {
  const before = Object.getOwnPropertyDescriptor(globalThis, 'localStorage');
  beforeEach(() => {
    const kept = new Map<string, string>();
    const value = {
      getItem: (name: string) => kept.get(name) ?? null,
      setItem: (name: string, text: string) => kept.set(name, text),
      removeItem: (name: string) => kept.delete(name),
    };
    Object.defineProperty(globalThis, 'localStorage', { value, configurable: true });
  });
  afterEach(() => {
    if (before === undefined) Reflect.deleteProperty(globalThis, 'localStorage');
    else Object.defineProperty(globalThis, 'localStorage', before);
  });

  it('stays pending for its account, but not for another account that signs in on the device', async () => {
    let isUp = false;
    const change = async (): Promise<void> => {
      if (!isUp) throw new Error('away');
    };
    const endToEnd = { changeKeys: change } as EndToEnd;
    await assert.rejects(rotateKeys(endToEnd, 'usr_ana'));
    assert.deepEqual([isRotationPending('usr_ana'), isRotationPending('usr_bo')], [true, false]);
    isUp = true;
    await rotateKeys(endToEnd, 'usr_ana');
    assert.equal(isRotationPending('usr_ana'), false);
    markRotationPending('usr_ana');
    assert.equal(isRotationPending('usr_ana'), true);
  });
});
