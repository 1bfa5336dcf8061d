import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newRawId } from '../../../core/ids.ts';
import { runGateway } from '../../../gateways/testing/running-gateway.ts';
import { listRevokedSessions } from './grace-revocations.ts';

describe('revocations in the account log', () => {
  it('can be read by a gateway that the user is not connected to', async () => {
    const { gateway, broker } = runGateway();
    const [user, session] = [newRawId(Date.now()), newRawId(Date.now())];
    try {
      assert.deepEqual(await listRevokedSessions(gateway.stores, user), []);
      await broker.revoke(user, session);
      const revoked = await listRevokedSessions(gateway.stores, user);
      assert.deepEqual(
        revoked.map((id) => [...id]),
        [[...session]],
      );
    } finally {
      await gateway.stop();
    }
  });
});
