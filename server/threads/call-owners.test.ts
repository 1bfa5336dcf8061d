import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getWorkContext } from '../../platform/system/work-context.ts';
import { attributeCalls } from './call-owners.ts';

describe('a gateway’s call to the main thread', () => {
  it('charges its user for the stores’ time, even if it fails', async () => {
    const charges: unknown[] = [];
    const service = {
      list: async (_caller: object, queries: number): Promise<void> => {
        for (let i = 0; i < queries; i++) getWorkContext().chargeQuery?.(600);
        if (queries > 2) throw new Error('failed');
      },
    };
    const target = attributeCalls(service, (...charge) => charges.push(charge)) as typeof service;
    const caller = { userId: `usr_${'0'.repeat(26)}`, sessionId: 'ses_1' };
    await target.list(caller, 1);
    await target.list(caller, 2);
    await assert.rejects(target.list(caller, 3));
    assert.deepEqual(charges, [
      [caller.userId, 1200],
      [caller.userId, 1800],
    ]);
  });
});
