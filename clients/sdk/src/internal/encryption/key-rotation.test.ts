import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { EndToEnd } from '../../e2ee/e2ee-interface.ts';
import { rotateKeys, isRotationPending, markRotationPending } from './key-rotation.ts';

describe('an interrupted key change', () => {
  it('stays pending for its account, but not for another account that signs in on the device', async () => {
    const kept = new Map<string, string>();
    const storage = {
      getItem: (name: string) => kept.get(name) ?? null,
      setItem: (name: string, text: string) => kept.set(name, text),
      removeItem: (name: string) => kept.delete(name),
    };
    let isUp = false;
    const change = async (): Promise<void> => {
      if (!isUp) throw new Error('away');
    };
    const endToEnd = { changeKeys: change } as EndToEnd;
    await assert.rejects(rotateKeys(endToEnd, storage, 'usr_ana'), /away/);
    assert.deepEqual(
      [isRotationPending(storage, 'usr_ana'), isRotationPending(storage, 'usr_bo')],
      [true, false],
    );
    isUp = true;
    await rotateKeys(endToEnd, storage, 'usr_ana');
    assert.equal(isRotationPending(storage, 'usr_ana'), false);
    markRotationPending(storage, 'usr_ana');
    assert.equal(isRotationPending(storage, 'usr_ana'), true);
  });
});
