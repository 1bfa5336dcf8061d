/** Tests that every member of a group has the group secret and that no one else does. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { defaultClientConfig } from 'ts-mls/clientConfig.js';
import { createCommit } from 'ts-mls/createCommit.js';
import { initializeEpoch } from 'ts-mls/keySchedule.js';
import { decodeMlsMessage, encodeMlsMessage } from 'ts-mls/message.js';
import { createRandom } from '../../test/random.ts';
import { deriveSeeds } from '../../test/test-seed.ts';
import { toBase64 } from '../media/bytes.ts';
import { type Account, type Group, Groups, type PackageKeys } from './group.ts';
import { buildCommit } from './group-commit.ts';
import { toUnshared, randomBytes, type Suite } from './suite.ts';

const RUNS = Number(process.env['E2EE_RUNS'] ?? 1);
const STEPS = 12;
const END_MS = Date.now() + 3_600_000;

interface TestUser {
  readonly account: Account;
  group?: Group;
}

async function createUsers(groups: Groups, count: number): Promise<TestUser[]> {
  const names = Array.from({ length: count }, (_, i) => `usr_${i}`);
  return Promise.all(names.map(async (name) => ({ account: await groups.createAccount(name) })));
}

async function exportGroupSecret(groups: Groups, { group }: TestUser): Promise<string | undefined> {
  return group === undefined ? undefined : toBase64(await groups.exportSecret(group));
}

describe('groups of accounts', () => {
  it('gives the secret to added and remaining members but not to removed ones, despite races for each commit', async () => {
    const groups = await Groups.open();
    for (const seed of deriveSeeds(RUNS)) await simulateGroup(groups, seed);
  });

  it('prevents a removed member from deriving later secrets, even if the same commit reuses its leaf', async () => {
    const groups = await Groups.open();
    const [ana, bo, cy] = (await createUsers(groups, 3)) as [TestUser, TestUser, TestUser];
    const forBo = await groups.createPackage(bo.account, END_MS);
    const { group, welcome } = await groups.create(ana.account, randomBytes(16), [forBo.open]);
    const old = await groups.join(bo.account, welcome, forBo.keys);
    const forCy = await groups.createPackage(cy.account, END_MS);
    const change = { add: [forCy.open], remove: [bo.account.userId] };
    const next = await groups.change(group, change);
    assert.equal(await groups.follow(old, next.commit), undefined);
    const { initSecret } = old.keySchedule;
    const nothing = new Uint8Array(32);
    const { groupContext, keySchedule } = next.group;
    const { kdf } = groups.suite;
    const guess = await initializeEpoch(initSecret, nothing, groupContext, nothing, kdf);
    assert.notDeepEqual(guess.keySchedule.exporterSecret, keySchedule.exporterSecret);
  });

  it('rejects a second leaf for an account, a commit from another group, and modified bytes', async () => {
    const groups = await Groups.open();
    const [ana, bo] = (await createUsers(groups, 2)) as [TestUser, TestUser];
    const first = await groups.createPackage(bo.account, END_MS);
    const second = await groups.createPackage(bo.account, END_MS);
    const both = [first.open, second.open];
    await assert.rejects(groups.create(ana.account, randomBytes(16), both), /the same client/);
    const { group, welcome } = await groups.create(ana.account, randomBytes(16), [first.open]);
    await assert.rejects(
      groups.change(group, { add: [second.open], remove: [] }),
      /already in the group/,
    );
    const joined = await groups.join(bo.account, welcome, first.keys);
    const { commit } = await groups.change(group, { add: [], remove: [] });
    const other = await groups.create(ana.account, randomBytes(16), [second.open]);
    await assert.rejects(groups.follow(other.group, commit), /verify membership/);
    commit[commit.length - 1] = (commit.at(-1) ?? 0) ^ 1;
    await assert.rejects(groups.follow(joined, commit), /verify membership/);
  });

  it('rejects a member’s commit that has no new secret, changes more than membership, or changes a key', async () => {
    const groups = await Groups.open();
    const { suite } = groups;
    const [ana, bo, cy] = (await createUsers(groups, 3)) as [TestUser, TestUser, TestUser];
    const forBo = await groups.createPackage(bo.account, END_MS);
    const { group, welcome } = await groups.create(ana.account, randomBytes(16), [forBo.open]);
    const joined = await groups.join(bo.account, welcome, forBo.keys);
    const message = decodeMlsMessage((await groups.createPackage(cy.account, END_MS)).open, 0)?.[0];
    assert.ok(message?.wireformat === 'mls_key_package');
    const { keyPackage } = message;
    const made = await createCommit(
      { state: { ...group, clientConfig: defaultClientConfig }, cipherSuite: suite },
      {
        wireAsPublicMessage: true,
        extraProposals: [{ proposalType: 'add', add: { keyPackage } }],
      },
    );
    const pathless = toUnshared(encodeMlsMessage(made.commit));
    await assert.rejects(groups.follow(joined, pathless), /no member update path/);
    const proposal = {
      proposalType: 'group_context_extensions' as const,
      groupContextExtensions: { extensions: [] },
    };
    const { commit } = await buildCommit(group, { proposals: [proposal], place: '' }, suite);
    await assert.rejects(groups.follow(joined, commit), /unsupported proposal/);
    const other = await groups.createAccount('usr_0');
    const tree = group.ratchetTree.map((node, i) =>
      i === 0 && node?.nodeType === 'leaf'
        ? { ...node, leaf: { ...node.leaf, signaturePublicKey: other.publicKey } }
        : node,
    );
    // The leaf is signed first, with its new key. The commit is then signed with the key that all members know.
    let isLeaf = true;
    const sign: Suite['signature']['sign'] = async (key, bytes) => {
      const signed = suite.signature.sign(isLeaf ? other.privateKey : key, bytes);
      isLeaf = false;
      return signed;
    };
    const twoKeys = { ...suite, signature: { ...suite.signature, sign } };
    const wanted = { proposals: [], place: '' };
    const swapped = await buildCommit({ ...group, ratchetTree: tree }, wanted, twoKeys);
    await assert.rejects(groups.follow(joined, swapped.commit), { message: /account key changed/ });
  });

  it('accepts a commit or Welcome only if it is intact, signed by a member and used in the place it was created for', async () => {
    const groups = await Groups.open();
    const { suite } = groups;
    const [ana, bo, cy] = (await createUsers(groups, 3)) as [TestUser, TestUser, TestUser];
    const forBo = await groups.createPackage(bo.account, END_MS);
    const forCy = await groups.createPackage(cy.account, END_MS);
    const founded = await groups.create(ana.account, randomBytes(16), [forBo.open], 'here');
    const { group, welcome } = founded;
    await assert.rejects(groups.join(bo.account, welcome, forBo.keys, 'there'), /wrong context/);
    const joined = await groups.join(bo.account, welcome, forBo.keys, 'here');
    const { commit } = await groups.change(group, { add: [], remove: [], place: 'next' });
    await assert.rejects(groups.follow(joined, commit, 'here'), /wrong context/);
    assert.ok((await groups.follow(joined, commit, 'next')) !== undefined);
    const message = decodeMlsMessage(forCy.open, 0)?.[0];
    assert.ok(message?.wireformat === 'mls_key_package');
    const add = { proposalType: 'add' as const, add: { keyPackage: message.keyPackage } };
    const wanted = { proposals: [add], place: '' };
    // The leaf is signed first, then the commit, and then the contents of the Welcome.
    let signatures = 0;
    const sign: Suite['signature']['sign'] = (key, bytes) =>
      suite.signature.sign(++signatures === 3 ? cy.account.privateKey : key, bytes);
    const stranger = { ...suite, signature: { ...suite.signature, sign } };
    // The first tag is the confirmation tag.
    let tags = 0;
    const mac: Suite['hash']['mac'] = async (key, data) =>
      ++tags === 1 ? randomBytes(32) : suite.hash.mac(key, data);
    const careless = { ...suite, hash: { ...suite.hash, mac } };
    const ratchetTree = group.ratchetTree.map((node, i) =>
      i === 2 && node?.nodeType === 'leaf'
        ? { ...node, leaf: { ...node.leaf, hpkePublicKey: randomBytes(32) } }
        : node,
    );
    for (const [made, reason] of [
      [await buildCommit({ ...group, ratchetTree }, wanted, suite), /invalid leaf signature/],
      [await buildCommit(group, wanted, stranger), /invalid signature/],
      [await buildCommit(group, wanted, careless), /invalid confirmation tag/],
    ] as const) {
      assert.ok(made.welcome !== undefined);
      await assert.rejects(groups.join(cy.account, made.welcome, forCy.keys), reason);
    }
  });

  it('lets another device of the account process its commits only with the data that the first device stored', async () => {
    const groups = await Groups.open();
    const [ana, bo] = (await createUsers(groups, 2)) as [TestUser, TestUser];
    const forBo = await groups.createPackage(bo.account, END_MS);
    const founded = await groups.create(ana.account, randomBytes(16), [forBo.open]);
    assert.ok(founded.own !== undefined);
    const phone = await groups.joinOwn(ana.account, founded.welcome, founded.own);
    const next = await groups.change(founded.group, { add: [], remove: [] });
    const repeated = await groups.replay(phone, next.commit, next.own);
    assert.deepEqual(await groups.exportSecret(repeated), await groups.exportSecret(next.group));
    await assert.rejects(groups.replay(phone, next.commit, founded.own), /seed/);
    // The other members can process the second device's subsequent commits.
    const after = await groups.change(repeated, { add: [], remove: [] });
    let other: Group | undefined = await groups.join(bo.account, founded.welcome, forBo.keys);
    for (const { commit } of [next, after]) other = other && (await groups.follow(other, commit));
    assert.ok(other !== undefined);
    assert.deepEqual(await groups.exportSecret(other), await groups.exportSecret(after.group));
  });

  it('restores a stored group unchanged, and the restored group can add members', async () => {
    const groups = await Groups.open();
    const [ana, bo] = (await createUsers(groups, 2)) as [TestUser, TestUser];
    const { group } = await groups.create(ana.account, randomBytes(16), []);
    const kept = groups.decode(groups.encode(group));
    const forBo = await groups.createPackage(bo.account, END_MS);
    const next = await groups.change(kept, { add: [forBo.open], remove: [] });
    assert.ok(next.welcome !== undefined);
    const joined = await groups.join(bo.account, next.welcome, forBo.keys);
    assert.deepEqual(await groups.exportSecret(joined), await groups.exportSecret(next.group));
    assert.deepEqual(groups.getMembers(joined).get('usr_0'), ana.account.publicKey);
  });
});

/** Simulates users joining, leaving and rotating keys. At each step, several commits race and the first one wins. */
async function simulateGroup(groups: Groups, seed: number): Promise<void> {
  const random = createRandom(seed);
  const all = await createUsers(groups, 7);
  const first = all[0] as TestUser;
  first.group = (await groups.create(first.account, randomBytes(16), [])).group;
  for (let step = 0; step < STEPS; step++) {
    const inside = all.filter(({ group }) => group !== undefined);
    const outside = all.filter(({ group }) => group === undefined);
    const maker = random.pick(inside);
    const rival = random.pick(inside);
    const added = outside.filter(() => random.below(3) === 0);
    const others = inside.filter((one) => one !== maker);
    const removed = others.filter(() => random.below(5) === 0);
    if (others.length - removed.length + added.length === 0) continue;
    const keys = new Map<TestUser, PackageKeys>();
    const add = [];
    for (const one of added) {
      const made = await groups.createPackage(one.account, END_MS);
      keys.set(one, made.keys);
      add.push(made.open);
    }
    const remove = removed.map(({ account }) => account.userId);
    // The commit that loses the race has no effect.
    if (inside.length > 1) await groups.change(rival.group as Group, { add: [], remove: [] });
    const next = await groups.change(maker.group as Group, { add, remove });
    const late = new Map(removed.map((one) => [one, one.group as Group]));
    for (const one of others) {
      const followed = await groups.follow(one.group as Group, next.commit);
      if (followed === undefined) delete one.group;
      else one.group = followed;
    }
    maker.group = next.group;
    for (const [one, own] of keys)
      one.group = await groups.join(one.account, next.welcome as never, own);
    const secret = await exportGroupSecret(groups, maker);
    for (const one of all) {
      const isIn =
        one === maker || (others.includes(one) && !removed.includes(one)) || keys.has(one);
      assert.equal(
        await exportGroupSecret(groups, one),
        isIn ? secret : undefined,
        `seed ${seed}, ${step}`,
      );
    }
    if (all.filter(({ group }) => group !== undefined).length < 2) continue;
    const after = await groups.change(maker.group, { add: [], remove: [] });
    for (const [, group] of late)
      await assert.rejects(groups.follow(group, after.commit), {
        name: /^(CryptoVerification|Validation)Error$/,
      });
  }
}
