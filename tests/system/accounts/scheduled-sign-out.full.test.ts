// @gate
// @group identity
// @no-rerun
/** Tests which session endings stop a scheduled message. tests/revocation checks the actual delivery. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { beforeEach, describe, it } from 'mocha';
import { encodeId } from '../../../core/ids.ts';
import { getCodec } from '../../../proto/codec.ts';
import { CreateScheduledRequestSchema } from '../../../proto/gen/parley/client/v1/schedule_pb.ts';
import { resolveCaller } from '../../../api/methods/caller.ts';
import { Administration } from '../../../services/accounts/identity/users/administration.ts';
import type { Caller } from '../../../services/accounts/identity/contract.ts';
import { ScheduleTable } from '../../../services/team/scheduling/schedule-table.ts';
import { toCaller } from './identity-fixture.ts';
import { CLIENT_ORIGIN, PASSWORD, useFreshIdentity } from './identity-setup.ts';

describe('a scheduled message', () => {
  const fixture = useFreshIdentity();
  let table: ScheduleTable;
  /** The session that scheduled the message. */
  let laptop: Caller;
  let phone: Caller;
  const getState = async (): Promise<string> => {
    const { items } = await table.list(laptop.userId);
    return items.map(({ state, failureReason }) => failureReason || state).join();
  };
  const signOut = (): Promise<void> => fixture.node.identity.revokeSession(laptop, 'current');

  beforeEach(async () => {
    table = new ScheduleTable(fixture.stores);
    laptop = toCaller((await fixture.signUp('ann')).tokens);
    const credentials = { username: 'ann', password: PASSWORD };
    phone = toCaller((await fixture.node.identity.logIn(credentials, CLIENT_ORIGIN)).tokens);
    const request = getCodec(CreateScheduledRequestSchema).fromJson({
      requestId: randomUUID(),
      conversationId: encodeId('cnv', new Uint8Array(16).fill(1)),
      message: { text: { body: 'later' } },
      dueTimeMs: Date.now() + 86_400_000,
    });
    await table.create(
      { ...request, peerId: '' },
      { ...resolveCaller(laptop.userId, []), sessionId: laptop.sessionId },
    );
  });

  it('stays scheduled when its device signs out, even twice', async () => {
    await fixture.node.identity.revokeSession(laptop, laptop.sessionId);
    await signOut();
    await fixture.node.identity.revokeSession(phone, 'current');
    assert.equal(await getState(), 'pending');
  });

  it('of a device that signed out outlasts an SSO lock', async () => {
    await signOut();
    await fixture.stores.sessions.revoke({ userId: laptop.userId, cause: 'sso-lock' }, Date.now());
    assert.equal(await getState(), 'pending');
  });

  it('is not revived by a sign-out after another device revoked the session', async () => {
    await fixture.node.identity.revokeSession(phone, laptop.sessionId);
    await signOut();
    assert.equal(await getState(), 'SESSION_REVOKED');
  });

  const changePassword = (): Promise<unknown> =>
    fixture.node.identity.changePassword(phone, {
      oldPassword: PASSWORD,
      newPassword: 'another long password',
    });
  const EVENTS: Readonly<Record<string, () => Promise<unknown>>> = {
    'a revocation from another device': () =>
      fixture.node.identity.revokeSession(phone, laptop.sessionId),
    'the removal of its device': () => fixture.node.identity.removeDevice(phone, laptop.deviceId),
    'a password change': changePassword,
    'a password change after an SSO sign-in': async () => {
      await fixture.stores.providerLinks.resumeScheduled(phone);
      await changePassword();
    },
    'disabling and enabling the account': async () => {
      const { stores, node } = fixture;
      const admin = new Administration({
        ...{ stores, passwords: fixture.bench.passwords, clock: node.clock, erasedMs: 1000 },
        ...{ onRevoked: () => undefined, clearFailures: () => undefined },
        ...{ mailer: undefined, publicUrl: '' },
      });
      await admin.disable('ann');
      await admin.enable('ann');
    },
  };
  for (const [name, trigger] of Object.entries(EVENTS))
    it(`of a device that signed out is stopped by ${name}`, async () => {
      await signOut();
      assert.equal(await getState(), 'pending');
      await trigger();
      assert.equal(await getState(), 'SESSION_REVOKED');
    });
});
