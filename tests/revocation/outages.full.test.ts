// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { authorizeCall } from '../../api/roles/authorize.ts';
import { newRawId } from '../../core/ids.ts';
import { CLIENT_ORIGIN, useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { assertRejected } from '../system/accounts/rejection.ts';
import { describeWalkers } from './walker.ts';
import { createVerifier } from './walkers/key-rotation.ts';
import { createOutageSubject, OUTAGE_WALKERS } from './walkers/outages.ts';

const WAIT = 'BACKEND_UNAVAILABLE';

describe('sessions during database outages', () => {
  const fixture = useFreshIdentity();

  describeWalkers(OUTAGE_WALKERS, () => fixture);

  it('get a one-minute token for chat that has no grace period, until the session expires', async () => {
    const { node, refreshInOutage } = await createOutageSubject(fixture);
    const verifier = await createVerifier(node);
    verifier.setOutage(node.clock.nowMs());
    const { accessToken } = await refreshInOutage();
    assert.equal((await verifier.verify(accessToken)).isInGrace, true);
    node.clock.skip(60_000);
    await assertRejected(verifier.verify(accessToken), 'TOKEN_EXPIRED');
    await refreshInOutage();
    node.clock.skip(401 * 86_400_000);
    await assertRejected(refreshInOutage(), WAIT);
  });

  it('must wait after 30 days without a refresh, even if the session lasts longer', async () => {
    const subject = await createOutageSubject(fixture);
    const { node, refreshInOutage } = subject;
    await subject.refresh(1);
    await fixture.bench.query(
      fixture.target,
      'update sessions set refresh_expires_at = expires_at',
    );
    const { refreshToken } = await subject.refresh(1);
    node.clock.skip(29 * 86_400_000);
    await refreshInOutage(refreshToken);
    node.clock.skip(86_400_000);
    await assertRejected(refreshInOutage(refreshToken), WAIT);
  });

  it('are asked to retry an account change, not to sign in again', async () => {
    const { node, refreshInOutage } = await createOutageSubject(fixture);
    const verifier = await createVerifier(node);
    const caller = await verifier.verify((await refreshInOutage()).accessToken);
    const context = { features: [], getPolicy: () => undefined };
    assert.throws(() => authorizeCall('Auth.ChangePassword', caller, context), { reason: WAIT });
    assert.throws(() => authorizeCall('Auth.RevokeSession', caller, context), {
      reason: 'TOKEN_EXPIRED',
    });
  });

  it('keep a guest a guest, and reject missing, changed or borrowed claims', async () => {
    const subject = await createOutageSubject(fixture);
    const { node, tokens, refreshInOutage } = subject;
    const verifier = await createVerifier(node);
    const guest = (await node.identity.createGuest({ displayName: 'Gil' }, CLIENT_ORIGIN)).tokens;
    for (const { refreshToken } of [guest, await subject.refresh(1, guest)]) {
      const { accessToken } = await refreshInOutage(refreshToken);
      assert.deepEqual((await verifier.verify(accessToken)).scopes, ['guest']);
    }
    const [base = '', claims = ''] = guest.refreshToken.split('.');
    const changed = [...Buffer.from(claims, 'base64url').keys()].map((at) => {
      const bytes = Buffer.from(claims, 'base64url');
      bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
      return bytes.toString('base64url');
    });
    for (const other of ['', tokens.refreshToken.split('.')[1], ...changed])
      await assertRejected(refreshInOutage(`${base}.${other}`), WAIT);
  });

  it('must wait once the log may have dropped a revocation', async () => {
    const { log, refreshInOutage } = await createOutageSubject(fixture);
    for (let i = 0; i < 63; i++) log.revoke(newRawId(i));
    await refreshInOutage();
    log.revoke(newRawId(64));
    await assertRejected(refreshInOutage(), WAIT);
  });

  it('reject a superseded token and an unlogged revocation while the database can be read', async () => {
    const subject = await createOutageSubject(fixture);
    const next = await subject.refresh(1);
    await subject.refreshInOutage(undefined, true);
    const last = await subject.refresh(1, next);
    await assertRejected(subject.refreshInOutage(undefined, true), WAIT);
    await subject.node.identity.revokeSession(last, 'current');
    await assertRejected(subject.refreshInOutage(last.refreshToken, true), WAIT);
  });

  it('survive turning the setting on and off', async () => {
    const subject = await createOutageSubject(fixture);
    const { tokens } = await fixture.node.identity.refresh(subject.tokens.refreshToken);
    assert.doesNotMatch(tokens.refreshToken, /\./);
    await subject.refreshInOutage((await subject.refresh(1, tokens)).refreshToken);
  });

  it('survive three lost refreshes in several tabs, but not four', async () => {
    const subject = await createOutageSubject(fixture);
    const ahead = await subject.refresh(3);
    await subject.loseRefreshes();
    const [next] = await Promise.all([1, 2, 3].map(() => subject.refresh(1, ahead)));
    await subject.loseRefreshes();
    await assertRejected(subject.refresh(1, next), 'TOKEN_INVALID');
  });

  it('do not catch up after a restore, or after a revocation that the database lost', async () => {
    const subject = await createOutageSubject(fixture);
    const ahead = await subject.refresh(1);
    await subject.loseRefreshes();
    await fixture.bench.query(fixture.target, 'update sessions set restored_count = 1');
    await assertRejected(subject.refresh(1, ahead), 'TOKEN_INVALID');
    await fixture.bench.query(fixture.target, 'update sessions set restored_count = null');
    subject.revokeInLog();
    await assertRejected(subject.refresh(1, ahead), 'SESSION_REVOKED');
  });
});
