import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newRawId } from '../../core/ids.ts';
import { runGateway } from '../../gateways/testing/running-gateway.ts';
import { listRevokedSessions } from '../../services/accounts/access/grace-revocations.ts';
import { runRoutine } from '../../platform/broker-client/routine-runner.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';

describe('revocations in the account log', () => {
  it('can be read by a gateway that the user is not connected to', async () => {
    const { gateway, broker } = runGateway();
    const [user, session] = [newRawId(Date.now()), newRawId(Date.now())];
    try {
      assert.deepEqual(
        await runRoutine(listRevokedSessions(user), { broker: new BrokerClient(gateway.stores) }),
        [],
      );
      await broker.revoke(user, session);
      const revoked = await runRoutine(listRevokedSessions(user), {
        broker: new BrokerClient(gateway.stores),
      });
      assert.deepEqual(
        revoked.map((id) => [...id]),
        [[...session]],
      );
    } finally {
      await gateway.stop();
    }
  });
});
