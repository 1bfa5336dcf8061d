// @gate
// @group identity
/** Tests how end-to-end encryption keys and vaults are stored in the accounts database. */
import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import type { Caller } from '../../../services/accounts/identity/contract.ts';
import type { Identity } from '../../../services/accounts/identity/identity.ts';
import { useFreshIdentity, CLIENT_ORIGIN, PASSWORD } from '../accounts/identity-setup.ts';
import { toCaller, type Node } from '../accounts/identity-fixture.ts';
import { captureRejection, assertRejected } from '../accounts/rejection.ts';

const DAY_MS = 24 * 3_600_000;
const KEY = new Uint8Array(32).fill(1);
const NONE = new Uint8Array(0);
const toBytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const toText = (given: Uint8Array): string => new TextDecoder().decode(given);
const buildPutRequest = (
  packages: readonly string[],
  lastPackage = '',
  replace = false,
): PutKeysRequest => ({
  accountKey: KEY,
  packages: packages.map(toBytes),
  lastPackage: toBytes(lastPackage),
  replace,
});
type PutKeysRequest = Parameters<Identity['putKeys']>[1];

describe('account keys', () => {
  const fixture = useFreshIdentity();
  let node: Node;
  let [ann, bob] = [{}, {}] as [Caller, Caller];
  beforeEach(async () => {
    ({ node } = fixture);
    const made = await Promise.all(['ann', 'bob'].map((name) => fixture.signUp(name)));
    [ann, bob] = made.map(({ tokens }) => toCaller(tokens)) as [Caller, Caller];
  });

  const claimed = async (...users: readonly Caller[]): Promise<string[]> => {
    const found = await node.identity.claimKeys(
      ann,
      users.map(({ userId }) => userId),
    );
    assert.deepEqual(
      found.map(({ userId }) => userId),
      users.map(({ userId }) => userId),
    );
    return found.map((one) => toText(one.package));
  };
  const isReady = async (of: Caller): Promise<boolean | undefined> =>
    (await node.identity.findKeys(bob, [of.userId]))[0]?.ready;
  const anotherDevice = async (username: string): Promise<Caller> => {
    const { tokens } = await node.identity.logIn({ username, password: PASSWORD }, CLIENT_ORIGIN);
    return toCaller(tokens);
  };

  it('each package goes to only one caller, even concurrently, and then all callers get the last-resort package', async () => {
    const { identity } = node;
    const names = Array.from({ length: 10 }, (_, i) => `package ${i}`);
    assert.deepEqual(await identity.putKeys(ann, buildPutRequest(names, 'the last')), {
      packages: 10,
    });
    const got = (await Promise.all(names.map(() => claimed(ann)))).flat();
    const others = got.filter((name) => name !== 'the last');
    assert.equal(new Set(others).size, others.length);
    // If a key package is being claimed concurrently, the caller skips to the next one, and eventually falls back to
    // the last package.
    while (others.length < names.length) others.push(...(await claimed(ann)));
    assert.deepEqual(others.toSorted(), names);
    assert.deepEqual([await claimed(ann), await claimed(ann)], [['the last'], ['the last']]);
  });

  it('a user without packages is reported, and the other users keep theirs', async () => {
    const { identity } = node;
    await identity.putKeys(ann, buildPutRequest(['a']));
    const { reason, details } = await captureRejection(claimed(ann, bob));
    assert.deepEqual([reason, details], ['KEYS_EXHAUSTED', { userId: bob.userId }]);
    await identity.putKeys(bob, buildPutRequest(['b']));
    assert.deepEqual(await claimed(bob, ann), ['b', 'a']);
    await assertRejected(claimed(ann), 'KEYS_EXHAUSTED');
  });

  it('a claimed package is not restored by a repeated call', async () => {
    const { identity } = node;
    for (const replace of [false, true]) {
      const names = [`first ${replace}`, `second ${replace}`];
      await identity.putKeys(ann, buildPutRequest(names, '', replace));
      const [taken] = await claimed(ann);
      assert.deepEqual(await identity.putKeys(ann, buildPutRequest(names, '', replace)), {
        packages: 1,
      });
      assert.deepEqual(new Set([taken, ...(await claimed(ann))]), new Set(names));
    }
  });

  it('the newest hundred packages are kept', async () => {
    const { identity, clock } = node;
    await identity.putKeys(ann, buildPutRequest(['old']));
    await clock.advance(1000);
    const names = Array.from({ length: 100 }, (_, i) => `new ${i}`);
    assert.deepEqual(await identity.putKeys(ann, buildPutRequest(names)), { packages: 100 });
    assert.match((await claimed(ann)).join(), /^new /);
    const [{ packages } = {}] = await identity.findKeys(ann, []);
    assert.equal(packages, 99);
    assert.equal((await identity.findKeys(bob, [ann.userId]))[0]?.packages, 0, 'for bob');
  });

  it('an account is ready when every active device has uploaded keys', async () => {
    node = await fixture.bench.createNodeOnPool(fixture.stores, {
      refreshTtlMs: 300 * DAY_MS,
      refreshTotalTtlMs: 300 * DAY_MS,
    });
    const { identity, clock } = node;
    assert.equal(await isReady(ann), undefined);
    const phone = await anotherDevice('ann');
    await identity.putKeys(ann, buildPutRequest(['a']));
    assert.equal(await isReady(ann), false);
    await identity.putKeys(phone, buildPutRequest([]));
    assert.equal(await isReady(ann), true);

    const script = await anotherDevice('ann');
    assert.equal(await isReady(ann), false);
    await identity.revokeSession(script, 'current');
    assert.equal(await isReady(ann), true, 'signed out');

    const tablet = await anotherDevice('ann');
    await clock.advance(29 * DAY_MS);
    assert.equal(await isReady(ann), false, 'it was there 29 days ago');
    await clock.advance(2 * DAY_MS);
    assert.equal(await isReady(ann), true, 'it was there 31 days ago');
    await identity.recordLastSeen([{ ...tablet, timeMs: clock.nowMs() }]);
    assert.equal(await isReady(ann), false, 'it is back');
    await identity.removeDevice(ann, tablet.deviceId);
    assert.equal(await isReady(ann), true, 'it was removed');
  });

  it('a different account key is accepted only on a reset, after which other devices upload keys again', async () => {
    const { identity, clock } = node;
    const phone = await anotherDevice('ann');
    await identity.putKeys(ann, buildPutRequest(['a'], 'last'));
    await identity.putKeys(phone, buildPutRequest(['b']));
    const since = clock.nowMs();
    await clock.advance(5000);
    const other = { ...buildPutRequest([], 'new last'), accountKey: new Uint8Array(32).fill(2) };
    await assertRejected(identity.putKeys(phone, other), 'VERSION_CONFLICT');
    const found = async (): Promise<object | undefined> =>
      (await identity.findKeys(ann, [ann.userId]))[0];
    const { userId } = ann;
    const before = { userId, accountKey: KEY, ready: true, sinceTimeMs: since, packages: 2 };
    // These devices have written no signed `device/` entry.
    assert.deepEqual(await found(), { ...before, locked: true });
    await identity.putKeys(phone, { ...other, replace: true });
    const { accountKey } = other;
    const after = { userId, accountKey, ready: false, sinceTimeMs: since + 5000, packages: 0 };
    assert.deepEqual(await found(), { ...after, locked: true });
    assert.deepEqual(await claimed(ann), ['new last']);
    await assertRejected(identity.putKeys(ann, buildPutRequest([])), 'VERSION_CONFLICT');
  });

  it('reports an unlinked device only to users who may see when its owner was last seen', async () => {
    const { identity } = node;
    await identity.putKeys(ann, buildPutRequest(['a']));
    await node.clock.advance(5000);
    await anotherDevice('ann');
    const isLockedFor = async (viewer: Caller): Promise<boolean> =>
      (await identity.findKeys(viewer, [ann.userId]))[0]?.locked === true;
    for (const lastSeen of ['none', 'contacts', 'all']) {
      await identity.updateMe(ann, { privacy: { lastSeen } });
      assert.deepEqual(
        [await isLockedFor(ann), await isLockedFor(bob)],
        [true, lastSeen === 'all'],
      );
    }
    await identity.setContact(ann, bob.userId, 'blocked');
    assert.equal(await isLockedFor(bob), false);
  });

  it('does not report stranded keys to a user whom their owner has blocked', async () => {
    const { identity } = node;
    await identity.putKeys(ann, buildPutRequest(['a']));
    const browser = await anotherDevice('ann');
    await identity.revokeSession(ann, 'current');
    const isStrandedFor = async (viewer: Caller): Promise<boolean> =>
      (await identity.findKeys(viewer, [ann.userId]))[0]?.stranded === true;
    await identity.updateMe(browser, { privacy: { lastSeen: 'none' } });
    assert.equal(await isStrandedFor(bob), true);
    await identity.setContact(browser, bob.userId, 'blocked');
    assert.deepEqual([await isStrandedFor(browser), await isStrandedFor(bob)], [true, false]);
  });

  it('an account stays ready with a device that can be linked, unless its keys are stranded', async () => {
    const { identity } = node;
    await identity.putKeys(ann, buildPutRequest(['a']));
    const browser = await anotherDevice('ann');
    assert.equal(await isReady(ann), false);
    const entry = { sealed: KEY, version: 0 };
    await identity.putVault(browser, { name: `capable/${browser.deviceId}`, ...entry });
    assert.equal(await isReady(ann), true);
    await identity.revokeSession(ann, 'current');
    assert.equal(await isReady(ann), false);
    await identity.putVault(browser, { name: 'recovery', ...entry });
    assert.equal(await isReady(ann), true);
  });

  it('a `capable/` entry that version 0.5.0 stored counts for its own device only', async () => {
    const { identity } = node;
    await identity.putKeys(ann, buildPutRequest(['a']));
    const browser = await anotherDevice('ann');
    const name = `capable/${browser.deviceId}`;
    await identity.putVault(browser, { name, sealed: KEY, version: 0 });
    await fixture.bench.query(fixture.target, 'update vault_entries set device_id = null');
    assert.equal(await isReady(ann), true);
    await anotherDevice('ann');
    assert.equal(await isReady(ann), false);
  });

  it('malformed keys are rejected', async () => {
    const { identity } = node;
    const cases: readonly [Partial<PutKeysRequest>, string][] = [
      [{ accountKey: new Uint8Array(31) }, 'BAD_FIELD'],
      [{ packages: [NONE] }, 'BAD_FIELD'],
      [{ packages: Array.from({ length: 101 }, () => KEY) }, 'BAD_FIELD'],
      [{ packages: [new Uint8Array(4097)] }, 'PAYLOAD_TOO_LARGE'],
      [{ lastPackage: new Uint8Array(4097) }, 'PAYLOAD_TOO_LARGE'],
    ];
    for (const [wrong, reason] of cases)
      assert.equal(
        (await captureRejection(identity.putKeys(ann, { ...buildPutRequest([]), ...wrong })))
          .reason,
        reason,
        JSON.stringify(Object.keys(wrong)),
      );
    assert.deepEqual(await identity.findKeys(ann, []), []);
  });

  describe('vaults', () => {
    const write = (
      name: string,
      text: string,
      version = 0,
      by = ann,
    ): Promise<{ version: number }> =>
      node.identity.putVault(by, { name, sealed: toBytes(text), version });
    const read = async (
      of: Caller,
      names: string[],
      prefix = '',
    ): Promise<(string | number)[][]> => {
      const { entries } = await node.identity.getVault(of, { names, prefix, pageToken: '' });
      return entries.map(({ name, version, sealed }) => [name, version, toText(sealed)]);
    };

    it('when two devices write concurrently, one has to read again', async () => {
      assert.deepEqual(await write('recovery', 'a'), { version: 1 });
      const all = ['b', 'c'].map((text) =>
        write('recovery', text, 1).catch((thrown: unknown) => thrown),
      );
      const outcomes = await Promise.all(all);
      const written = outcomes.filter((one) => !(one instanceof Error));
      assert.deepEqual(written, [{ version: 2 }]);
      const { reason, details } = await captureRejection(write('recovery', 'd'));
      assert.deepEqual([reason, details], ['VERSION_CONFLICT', { version: 2 }]);
      assert.deepEqual(await read(bob, ['recovery']), []);
    });

    it('a repeated call gets the same response, because the first response may have been lost', async () => {
      for (const [text, version] of [
        ['a', 0],
        ['b', 1],
        ['', 2],
      ] as const)
        assert.deepEqual(
          await write('packages', text, version),
          await write('packages', text, version),
        );
    });

    it('an entry that was removed and recreated never reuses a version', async () => {
      await write('packages', 'a');
      assert.deepEqual(await write('packages', '', 1), { version: 0 });
      assert.deepEqual(await read(ann, []), []);
      assert.deepEqual(await write('packages', 'b'), { version: 3 });
      await assertRejected(write('packages', 'c', 1), 'VERSION_CONFLICT');
    });

    it('entries are found by name or prefix, with pagination', async () => {
      const names = ['c/1', 'c/2', 'c/3', 'c0', 'recovery'];
      const large = 'x'.repeat(190 * 1024);
      for (const name of names) await write(name, name === 'c0' ? 'small' : large);
      assert.deepEqual(
        (await read(ann, ['recovery', 'c0', 'other'])).map(([name]) => name),
        ['c0', 'recovery'],
      );
      const pages: string[][] = [];
      for (let pageToken = ''; pages.length === 0 || pageToken !== '';) {
        const input = { names: [], prefix: 'c/', pageToken };
        const { entries, nextPageToken } = await node.identity.getVault(ann, input);
        pages.push(entries.map(({ name }) => name));
        pageToken = nextPageToken;
      }
      assert.deepEqual(pages, [['c/1', 'c/2'], ['c/3']]);
      await assertRejected(write('large', `${large}x`), 'PAYLOAD_TOO_LARGE');
    });

    it('a full vault accepts only writes that make it smaller', async () => {
      node = await fixture.bench.createNodeOnPool(fixture.stores, { vaultBytesMax: 1000 });
      await write('a', 'x'.repeat(400));
      await assertRejected(write('b', 'x'.repeat(100)), 'QUOTA_EXCEEDED');
      await assertRejected(write('a', 'x'.repeat(800), 1), 'QUOTA_EXCEEDED');
      await write('a', 'x'.repeat(200), 1);
      await write('b', 'x'.repeat(100));
    });

    it('the entries of devices whose sign-in has expired are kept, and do not count up to the same size again', async () => {
      const settings = { vaultBytesMax: 1000, refreshTtlMs: DAY_MS };
      node = await fixture.bench.createNodeOnPool(fixture.stores, settings);
      const [phone, tablet] = [await anotherDevice('ann'), await anotherDevice('ann')];
      const entry = 'x'.repeat(400);
      await write(`keys/${phone.deviceId}`, entry);
      await assertRejected(write('a', entry), 'QUOTA_EXCEEDED');
      await node.clock.advance(2 * DAY_MS);
      await write('a', entry);
      await assertRejected(write('b', entry), 'QUOTA_EXCEEDED');
      await assertRejected(write(`keys/${tablet.deviceId}`, 'x'.repeat(500)), 'QUOTA_EXCEEDED');
      await write(`keys/${tablet.deviceId}`, entry);
      assert.equal((await read(ann, [], 'keys/')).length, 2);
    });

    it('a device’s entries are removed with it, and nothing can be written for other devices', async () => {
      const phone = await anotherDevice('ann');
      const names = [`device/${phone.deviceId}`, `keys/${phone.deviceId}`];
      for (const name of names) await write(name, 'x');
      await write('recovery', 'x');
      await node.identity.removeDevice(ann, phone.deviceId);
      assert.deepEqual(await read(ann, []), [['recovery', 1, 'x']]);
      for (const id of [phone.deviceId, bob.deviceId])
        await assertRejected(write(`device/${id}`, 'x'), 'DEVICE_UNKNOWN');
      await assertRejected(write('keys/x', 'x'), 'BAD_ID');
      await assertRejected(write('a name', 'x'), 'BAD_FIELD');
    });
  });

  it('everything is removed with the account', async () => {
    await node.identity.putKeys(ann, buildPutRequest(['a']));
    await node.identity.putVault(ann, { name: 'recovery', sealed: KEY, version: 0 });
    await fixture.bench.query(fixture.target, 'delete from users');
    const tables = ['account_keys', 'key_packages', 'keyed_devices', 'vault_entries'];
    const left = tables.map((table) => `(select count(*) from ${table})`).join(' + ');
    const [row] = await fixture.bench.query(fixture.target, `select ${left} as count`);
    assert.equal(Number(row?.['count']), 0);
  });
});
