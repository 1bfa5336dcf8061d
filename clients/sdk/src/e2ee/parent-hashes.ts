/**
 * Verifies a tree's parent hashes (RFC 9420, section 7.9.2), with the same result as the library's `verifyParentHashes`.
 * That function hashes up to half of the tree for every leaf, which takes quadratic time in a large group.
 */
import { calculateParentHash } from 'ts-mls/parentHash.js';
import { findFirstNonBlankAncestor, type RatchetTree } from 'ts-mls/ratchetTree.js';
import { leafWidth, root, toNodeIndex } from 'ts-mls/treemath.js';
import { constantTimeEqual } from 'ts-mls/util/constantTimeCompare.js';
import type { Suite } from './suite.ts';

/** Returns true if exactly one chain of parent hashes leads from a leaf to each parent node. */
export async function hasValidParentHashes(
  tree: RatchetTree,
  hash: Suite['hash'],
): Promise<boolean> {
  const top = root(leafWidth(tree.length));
  const chains = new Map<number, number>();
  // A parent node has the same hash for all nodes on one side of it.
  const hashes = new Map<string, Uint8Array>();
  for (let leaf = 0; leaf < tree.length; leaf += 2) {
    let child = toNodeIndex(leaf);
    while (child !== top) {
      const claimed = getParentHash(tree[child]);
      if (claimed === undefined) break;
      const parent = findFirstNonBlankAncestor(tree, child);
      const side = `${parent} ${child < parent ? 'left' : 'right'}`;
      const actual = hashes.get(side) ?? (await calculateParentHash(tree, child, hash))[0];
      hashes.set(side, actual);
      if (!constantTimeEqual(actual, claimed)) break;
      chains.set(parent, (chains.get(parent) ?? 0) + 1);
      child = parent;
    }
  }
  return tree.every((node, index) => node?.nodeType !== 'parent' || chains.get(index) === 1);
}

/** A leaf has no parent hash until its member commits. */
function getParentHash(node: RatchetTree[number]): Uint8Array | undefined {
  if (node?.nodeType === 'parent') return node.parent.parentHash;
  return node?.leaf.leafNodeSource === 'commit' ? node.leaf.parentHash : undefined;
}
