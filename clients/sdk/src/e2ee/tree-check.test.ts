/**
 * Tests how a new member validates the tree it receives. Covers a valid tree and the ways another member could tamper
 * with it.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { RatchetTree } from 'ts-mls/ratchetTree.js';
import { treeHashRoot } from 'ts-mls/treeHash.js';
import { type Account, type Group, Groups } from './group.ts';
import { randomBytes } from './suite.ts';
import { checkTree } from './tree-check.ts';

const END_MS = Date.now() + 3_600_000;

/** The parent node of the fifth through eighth leaves. */
const UPPER = 11;

type Node = NonNullable<RatchetTree[number]>;
type Parent = Extract<Node, { nodeType: 'parent' }>['parent'];

/**
 * Creates a group of eight. The last member joins after the fifth member has updated the keys on its path, so a parent
 * node lists the last leaf as unmerged.
 */
async function createGroupOfEight(groups: Groups): Promise<Group> {
  const accounts: Account[] = [];
  for (let i = 0; i < 8; i++) accounts.push(await groups.createAccount(`usr_${i}`));
  const packages = await Promise.all(accounts.map((each) => groups.createPackage(each, END_MS)));
  const [first, fifth, last] = [accounts[0], accounts[4], packages[7]];
  assert.ok(first !== undefined && fifth !== undefined && last !== undefined);
  const add = packages.slice(1, 7).map(({ open }) => open);
  const { group, welcome } = await groups.create(first, randomBytes(16), add);
  const joined = await groups.join(fifth, welcome, (packages[4] ?? last).keys);
  const { commit } = await groups.change(joined, { add: [], remove: [] });
  const followed = await groups.follow(group, commit);
  assert.ok(followed !== undefined);
  return (await groups.change(followed, { add: [last.open], remove: [] })).group;
}

function withParent(tree: RatchetTree, at: number, change: Partial<Parent>): RatchetTree {
  const node = tree[at];
  assert.ok(node?.nodeType === 'parent');
  return tree.with(at, { ...node, parent: { ...node.parent, ...change } });
}

describe('the tree of a group', () => {
  it('is accepted if it is valid, and rejected if it contains anything that members did not sign', async () => {
    const groups = await Groups.open();
    const { suite } = groups;
    const { ratchetTree: tree, groupContext } = await createGroupOfEight(groups);
    await checkTree(tree, groupContext, suite);
    // The parent node of the upper half lists the eighth leaf as unmerged.
    const listing = tree[UPPER];
    assert.ok(listing?.nodeType === 'parent');
    assert.deepEqual(listing.parent.unmergedLeaves, [7]);
    const leaf = tree[2];
    assert.ok(leaf?.nodeType === 'leaf');
    const forged = { ...leaf.leaf, hpkePublicKey: randomBytes(32) };
    const changes: readonly [RegExp, RatchetTree][] = [
      [/misplaced tree node/, tree.with(UPPER, leaf)],
      [/invalid leaf signature/, tree.with(2, { ...leaf, leaf: forged })],
      [/duplicate key or account/, tree.with(4, leaf)],
      [/leaf is missing/, withParent(tree, UPPER, { unmergedLeaves: [40] })],
      [/leaf is misplaced/, withParent(tree, UPPER, { unmergedLeaves: [0] })],
      [/leaf is not listed/, withParent(tree, UPPER, { unmergedLeaves: [5, 7] })],
      [/invalid parent hash/, withParent(tree, UPPER, { parentHash: randomBytes(32) })],
    ];
    for (const [message, changed] of changes) {
      // The attacker signs the tampered tree's real hash, if the tree can be hashed at all.
      const treeHash = await treeHashRoot(changed, suite.hash).catch(() => randomBytes(32));
      const context = { ...groupContext, treeHash };
      await assert.rejects(checkTree(changed, context, suite), { message });
    }
    const context = { ...groupContext, treeHash: randomBytes(32) };
    await assert.rejects(checkTree(tree, context, suite), { message: /invalid tree hash/ });
  });
});
