// @gate
// @group sdk
/** Tests encryption from the user's perspective: two users, their devices, and a server that enforces the log's rules. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOTES, DM, readTexts, E2eeFixture } from '../../test/e2ee-fixture.ts';
import { ANA, BO, CY } from '../../test/client-fixture.ts';
import { ClientError } from '../protocol/errors.ts';

describe('end-to-end encryption', () => {
  it('encrypts a direct conversation if all devices of both users support it, and otherwise sends plaintext', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await ana.write(DM, 'Bo has no keys');
    assert.deepEqual(fixture.getKinds(), [undefined]);
    const other = new E2eeFixture();
    const [ana2, bo] = [
      await other.startReadyDevice(ANA, 'a1'),
      await other.startReadyDevice(BO, 'b1'),
    ];
    await ana2.write(DM, 'Hello');
    assert.deepEqual(other.getKinds(), ['commit', 'app']);
    assert.deepEqual(
      [...(await bo.read(DM)).values()],
      [{ secured: { began: true } }, { message: { text: { body: 'Hello' } } }],
    );
  });

  it('never falls back to plaintext, regardless of what the server reports', async () => {
    const fixture = new E2eeFixture();
    const [ana] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'Hello');
    const log = fixture.server.logs.get(DM);
    assert.ok(log !== undefined);
    log.encryption = 'none';
    await ana.read(DM);
    await assert.rejects(ana.write(DM, 'a secret'), { reason: 'ENCRYPTION_MISMATCH' });
    ana.restart();
    await assert.rejects(ana.write(DM, 'a secret'), { reason: 'ENCRYPTION_MISMATCH' });
    assert.deepEqual(fixture.getKinds(), ['commit', 'app']);
  });

  it('lets a new device read everything once another device approves its code, and rejects a wrong code', async () => {
    const fixture = new E2eeFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'Hello');
    await bo.write(DM, 'Hi');
    const phone = await fixture.startDevice(ANA, 'a2');
    await phone.until(() => phone.e2ee.state.get().phase === 'locked');
    assert.deepEqual(await readTexts(phone), [undefined, undefined, undefined], 'with the commit');
    const waiting = phone.write(DM, 'written before');
    const { code, linked } = await phone.e2ee.link();
    await assert.rejects(ana.e2ee.approve('0000-0000-0000-0000'), { reason: 'BAD_FIELD' });
    await assert.rejects(bo.e2ee.approve(code), { reason: 'BAD_FIELD' });
    await ana.e2ee.approve(code.toLowerCase());
    await linked;
    await waiting;
    for (const device of [phone, ana, bo])
      assert.deepEqual(await readTexts(device), ['Hello', 'Hi', 'written before']);
  });

  it('encrypts a new conversation although both users have an unlinked device, and holds what that device sends', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    await fixture.startDevice(BO, 'b2');
    const browser = await fixture.startDevice(ANA, 'a2');
    const waiting = browser.write(DM, 'Hello');
    await ana.e2ee.approve((await browser.e2ee.link()).code);
    await waiting;
    assert.deepEqual(fixture.getKinds(), ['commit', 'app']);
  });

  it('restores everything with the recovery code, even after the device that created it is removed', async () => {
    const fixture = new E2eeFixture();
    const [ana] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'Hello');
    const code = await ana.e2ee.newRecoveryCode();
    assert.equal(ana.e2ee.state.get().hasRecovery, true);
    const phone = await fixture.startDevice(ANA, 'a2');
    await assert.rejects(phone.e2ee.recover('0000'), { reason: 'BAD_FIELD' });
    await phone.e2ee.recover(code);
    assert.deepEqual(await readTexts(phone), ['Hello']);
    await phone.e2ee.changeKeys(['a1']);
    assert.equal(phone.e2ee.state.get().hasRecovery, true);
    const late = await fixture.startDevice(ANA, 'a3');
    await late.e2ee.recover(code);
    assert.deepEqual(await readTexts(late), ['Hello']);
  });

  it('continues with new keys after a reset, and notifies other users so that they verify again', async () => {
    const fixture = new E2eeFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'before');
    await bo.read(DM);
    await bo.e2ee.setVerified(ANA, true);
    const first = await bo.e2ee.safetyNumber(ANA);
    assert.deepEqual(first, { ...(await ana.e2ee.safetyNumber(BO)), isVerified: true });
    fixture.server.removeDevice(ANA, 'a1');
    const phone = await fixture.startDevice(ANA, 'a2');
    await phone.e2ee.beginAnew();
    await bo.write(DM, 'after');
    assert.deepEqual(await readTexts(phone), [undefined, 'after']);
    const changedUsers = [...(await bo.read(DM)).values()].flatMap(
      (body) => body?.secured?.changed ?? [],
    );
    assert.deepEqual(changedUsers, [ANA]);
    const second = await bo.e2ee.safetyNumber(ANA);
    assert.equal(second?.isVerified, false);
    assert.notEqual(second?.digits, first?.digits);
  });

  it('requires approval before a device changes or shares keys if its account was reset elsewhere', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const phone = await fixture.linkDevice(ANA, 'a2', ana);
    const tablet = await fixture.linkDevice(ANA, 'a3', phone);
    await phone.e2ee.beginAnew();
    const code = await phone.e2ee.newRecoveryCode();
    const kept = structuredClone(fixture.server.vaults.get(ANA)?.get('packages'));
    // Neither of the other two devices has synced since the reset.
    const isLocked = { reason: 'FEATURE_DISABLED' };
    await assert.rejects(ana.e2ee.changeKeys(), isLocked);
    await assert.rejects(tablet.e2ee.newRecoveryCode(), isLocked);
    assert.deepEqual(fixture.server.vaults.get(ANA)?.get('packages'), kept);
    assert.equal(ana.e2ee.state.get().phase, 'locked');
    await ana.e2ee.recover(code);
    await ana.until(() => ana.isReady);
  });

  it('defers a key change in a blocked conversation until the block is lifted', async () => {
    const fixture = new E2eeFixture();
    const [ana] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'Hello');
    const call = fixture.server.call.bind(fixture.server);
    fixture.server.call = (user, device, method, request) => {
      if (method === 'Messages.Send')
        throw new ClientError('BLOCKED', 'one of you blocks the other');
      return call(user, device, method, request);
    };
    await ana.e2ee.changeKeys();
    assert.deepEqual(fixture.getKinds(), ['commit', 'app']);
    fixture.server.call = call;
    ana.port.online();
    await ana.until(() => fixture.getKinds().length === 3);
  });

  it('defers a key change in an archived group until the group is unarchived', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    const log = fixture.server.createGroup(1, [ANA, BO]);
    await ana.write(log.id, 'Hello');
    log.isArchived = true;
    await ana.e2ee.changeKeys();
    log.isArchived = false;
    ana.port.online();
    await ana.until(() => log.mlsCommit > 2);
  });

  it('resets the keys of an account that has a DM with a deleted account', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    await ana.write(DM, 'Hello');
    fixture.server.eraseUser(BO);
    const phone = await fixture.startDevice(ANA, 'a2');
    await phone.e2ee.beginAnew();
    assert.ok(phone.isReady);
  });

  it('rotates keys in other conversations even if one group has a member without keys', async () => {
    const fixture = new E2eeFixture();
    const [ana] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    fixture.server.createGroup(1, [ANA, CY]);
    await ana.write(DM, 'Hello');
    await assert.rejects(ana.e2ee.changeKeys(), { reason: 'KEYS_EXHAUSTED' });
    assert.deepEqual(fixture.getKinds(), ['commit', 'app', 'commit']);
  });

  it('renews a secret after a week of use, even if the sender is the only member', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    // The server's clock advances by an hour with each row.
    for (let hour = 0; hour < 200; hour++) await ana.write(NOTES, `${hour}`);
    assert.equal(fixture.getKinds(NOTES).filter((kind) => kind === 'commit').length, 2);
    assert.equal((await readTexts(ana, NOTES)).filter((text) => text !== undefined).length, 200);
  });

  it('continues after the server is restored from a backup and resends the missing messages', async () => {
    const fixture = new E2eeFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'before');
    await bo.read(DM);
    const restore = fixture.server.backup();
    await bo.e2ee.changeKeys();
    await ana.write(DM, 'lost');
    await ana.e2ee.changeKeys();
    await bo.read(DM);
    restore();
    for (const [device, text] of [
      [ana, 'lost'],
      [bo, 'after'],
      [ana, 'and more'],
    ] as const)
      await device.write(DM, text);
    bo.restart();
    for (const device of [ana, bo])
      assert.deepEqual(await readTexts(device), ['before', 'lost', 'after', 'and more']);
  });

  it('does not let a device that lacks the server’s lost data continue from a state that others cannot follow', async () => {
    const fixture = new E2eeFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    await ana.write(DM, 'before');
    const restore = fixture.server.backup();
    await bo.read(DM);
    await bo.e2ee.changeKeys();
    restore();
    await ana.e2ee.changeKeys();
    await ana.write(DM, 'after');
    assert.deepEqual(await readTexts(bo), ['before', 'after']);
  });

  it('keeps the keys of a group that the account has left usable after a restore', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    await fixture.startReadyDevice(BO, 'b1');
    const group = fixture.server.createGroup(1, [ANA, BO]);
    await ana.write(group.id, 'before');
    const rows = group.rows.flatMap(({ content, ...row }) =>
      content?.sealed?.kind === 'app' ? [{ ...row, sealed: content.sealed }] : [],
    );
    fixture.server.changeMembers(group, ANA, 'removed');
    fixture.server.backup()();
    ana.refreshAll();
    const [body] = await ana.port.open(group.id, rows);
    assert.equal(body?.message?.text?.body, 'before');
  });

  for (const how of ['follows', 'joins'])
    it(`re-creates a group that a device ${how} only after a restore has lost its next commit`, async () => {
      const fixture = new E2eeFixture();
      const [ana, bo] = [
        await fixture.startReadyDevice(ANA, 'a1'),
        await fixture.startReadyDevice(BO, 'b1'),
      ];
      // A DM's group names no epoch, like every group of 0.7.0.
      const id = how === 'joins' ? fixture.server.createGroup(1, [ANA, BO]).id : DM;
      await bo.write(id, 'before');
      if (how === 'follows') {
        await ana.read(id);
        await bo.e2ee.changeKeys();
      }
      const restore = fixture.server.backup();
      await bo.e2ee.changeKeys();
      restore();
      ana.refreshAll();
      await ana.e2ee.changeKeys();
      await ana.write(id, 'after');
      assert.deepEqual(await readTexts(bo, id), ['before', 'after']);
    });

  it('lets a device approve another even if it has not yet learned of a key change', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const tablet = await fixture.linkDevice(ANA, 'a2', ana);
    await ana.e2ee.changeKeys();
    const phone = await fixture.linkDevice(ANA, 'a3', tablet);
    assert.ok(phone.isReady);
  });

  it('approves a device by its code even if the response was lost', async () => {
    const fixture = new E2eeFixture();
    const ana = await fixture.startReadyDevice(ANA, 'a1');
    const phone = await fixture.startDevice(ANA, 'a2');
    const { code, linked } = await phone.e2ee.link();
    const call = fixture.server.call.bind(fixture.server);
    fixture.server.call = (user, device, method, request) => {
      const answer = call(user, device, method, request);
      if (request.name !== 'keys/a2') return answer;
      fixture.server.call = call;
      throw new ClientError('COMMIT_UNKNOWN', 'the answer was lost');
    };
    await ana.e2ee.approve(code);
    await linked;
  });

  it('lets a device that was offline for 90 days read everything sent in the meantime', async () => {
    const fixture = new E2eeFixture();
    const [ana, bo] = [
      await fixture.startReadyDevice(ANA, 'a1'),
      await fixture.startReadyDevice(BO, 'b1'),
    ];
    const phone = await fixture.linkDevice(ANA, 'a2', ana);
    await bo.write(DM, '0');
    await phone.read(DM);
    await phone.port.stop();
    const weeks = Array.from({ length: 13 }, (_, week) => `${week + 1}`);
    for (const week of weeks) {
      fixture.server.nowMs += 7 * 86_400_000;
      await bo.write(DM, week);
      if (week === '5') await ana.e2ee.changeKeys();
      if (week === '9') await bo.e2ee.changeKeys();
    }
    phone.port.online();
    assert.deepEqual(await readTexts(phone), ['0', ...weeks]);
    await phone.write(DM, 'back');
    assert.deepEqual((await readTexts(bo)).at(-1), 'back');
  });
});
