import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { verifyParentHashes } from 'ts-mls/parentHash.js';
import type { RatchetTree } from 'ts-mls/ratchetTree.js';
import { createRandom, type Random } from '../../test/random.ts';
import { deriveSeed } from '../../test/test-seed.ts';
import { type Group, Groups } from './group.ts';
import { hasValidParentHashes } from './parent-hashes.ts';
import { randomBytes } from './suite.ts';
import { checkTree, getIdentity } from './tree-check.ts';

const END_MS = Date.now() + 3_600_000;

async function createInvitee(groups: Groups, name: string) {
  const account = await groups.createAccount(`usr_${name}`);
  return { account, ...(await groups.createPackage(account, END_MS)) };
}

async function createGroup(groups: Groups, members: number): Promise<Group> {
  const invitees = await Promise.all(
    Array.from({ length: members - 1 }, (_, i) => createInvitee(groups, `${i}`)),
  );
  const packages = invitees.map(({ open }) => open);
  const creator = await groups.createAccount('usr_creator');
  return (await groups.create(creator, randomBytes(16), packages)).group;
}

/** Returns the tree with one node blanked, copied over another, or changed in one field. */
function tamper(tree: RatchetTree, random: Random): RatchetTree {
  const at = random.pick([...tree.keys()].filter((index) => tree[index] !== undefined));
  const node = tree[at]!;
  const other = random.pick([...tree.keys()].filter((index) => index % 2 === at % 2));
  const changed =
    node.nodeType === 'leaf'
      ? [{ ...node, leaf: { ...node.leaf, hpkePublicKey: randomBytes(32) } }]
      : [
          { ...node, parent: { ...node.parent, hpkePublicKey: randomBytes(32) } },
          { ...node, parent: { ...node.parent, parentHash: randomBytes(32) } },
          { ...node, parent: { ...node.parent, unmergedLeaves: [] } },
        ];
  return random.pick([
    tree.with(at, undefined),
    tree.with(other, node),
    ...changed.map((each) => tree.with(at, each)),
  ]);
}

describe('the parent hashes of a tree', () => {
  it('get the same result as in the library, after additions, removals and tampering', async () => {
    const random = createRandom(deriveSeed(1));
    const groups = await Groups.open();
    const { hash } = groups.suite;
    let group = await createGroup(groups, 12);
    let rejected = 0;
    for (let step = 0; step < 12; step++) {
      // Each commit comes from the member whom the previous commit added, so that many leaves start a chain.
      const others = group.ratchetTree.flatMap((node, index) =>
        node?.nodeType === 'leaf' && index !== 2 * group.privatePath.leafIndex
          ? [getIdentity(node.leaf)]
          : [],
      );
      const remove = [...new Set([random.pick(others), random.pick(others)])];
      const next = await createInvitee(groups, `next_${step}`);
      const silent = await createInvitee(groups, `silent_${step}`);
      const { welcome } = await groups.change(group, { add: [next.open, silent.open], remove });
      group = await groups.join(next.account, welcome!, next.keys);
      assert.ok(await verifyParentHashes(group.ratchetTree, hash));
      for (let i = 0; i < 10; i++) {
        const tree = tamper(group.ratchetTree, random);
        const expected = await verifyParentHashes(tree, hash).catch(() => false);
        assert.equal(await hasValidParentHashes(tree, hash).catch(() => false), expected);
        if (!expected) rejected++;
      }
    }
    assert.ok(rejected > 0);
  });

  it('take a few hashes per member to check', async () => {
    const members = 64;
    const groups = await Groups.open();
    const { ratchetTree, groupContext } = await createGroup(groups, members);
    const { suite } = groups;
    let digests = 0;
    const digest = (data: Uint8Array) => {
      digests++;
      return suite.hash.digest(data);
    };
    await checkTree(ratchetTree, groupContext, { ...suite, hash: { ...suite.hash, digest } });
    assert.ok(digests > members && digests <= 5 * members, `${digests} hashes`);
  });
});
