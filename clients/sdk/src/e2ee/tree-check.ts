/**
 * Validates the tree of a group that this account is being added to (RFC 9420, section 12.4.3.1). The library's own
 * check requires all nodes above a new leaf to list the same new leaves, so it rejects valid groups.
 */
import type { GroupContext } from 'ts-mls/groupContext.js';
import { type LeafNode, verifyLeafNodeSignature } from 'ts-mls/leafNode.js';
import type { RatchetTree } from 'ts-mls/ratchetTree.js';
import { treeHashRoot } from 'ts-mls/treeHash.js';
import {
  directPath,
  isLeaf,
  leafToNodeIndex,
  leafWidth,
  toLeafIndex,
  toNodeIndex,
} from 'ts-mls/treemath.js';
import { constantTimeEqual } from 'ts-mls/util/constantTimeCompare.js';
import { toBase64 } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';
import { hasValidParentHashes } from './parent-hashes.ts';
import type { Suite } from './suite.ts';

/** Rejects with CORRUPT_ENTRY. */
export async function checkTree(
  tree: RatchetTree,
  context: Pick<GroupContext, 'groupId' | 'treeHash'>,
  suite: Suite,
): Promise<void> {
  const once = new Set<string>();
  const leaves: (readonly [LeafNode, number])[] = [];
  for (const [index, node] of tree.entries()) {
    if (node === undefined) continue;
    assertValid(isLeaf(toNodeIndex(index)) === (node.nodeType === 'leaf'), 'misplaced tree node');
    const { hpkePublicKey } = node.nodeType === 'leaf' ? node.leaf : node.parent;
    const names = [`key ${toBase64(hpkePublicKey)}`];
    if (node.nodeType === 'leaf') {
      const { leaf } = node;
      names.push(`signs ${toBase64(leaf.signaturePublicKey)}`, `is ${getIdentity(leaf)}`);
      leaves.push([leaf, index / 2]);
    } else {
      for (const leaf of node.parent.unmergedLeaves) checkUnmerged(tree, index, leaf);
    }
    for (const name of names) {
      assertValid(!once.has(name), 'duplicate key or account');
      once.add(name);
    }
  }
  // Start all the checks at once, because the platform can verify several signatures in parallel.
  const signed = leaves.map(([leaf, at]) =>
    verifyLeafNodeSignature(leaf, context.groupId, at, suite.signature),
  );
  assertValid((await Promise.all(signed)).every(Boolean), 'invalid leaf signature');
  assertValid(await hasValidParentHashes(tree, suite.hash), 'invalid parent hash');
  const hash = await treeHashRoot(tree, suite.hash);
  assertValid(constantTimeEqual(hash, context.treeHash), 'invalid tree hash');
}

/** Checks that an unmerged leaf listed by a parent node is also listed by every node between the two. */
function checkUnmerged(tree: RatchetTree, parent: number, leaf: number): void {
  const at = leafToNodeIndex(toLeafIndex(leaf));
  // For a leaf outside the tree, the walk to the root would never terminate.
  assertValid(tree[at]?.nodeType === 'leaf', 'unmerged leaf is missing');
  const above = directPath(at, leafWidth(tree.length));
  const place = above.indexOf(toNodeIndex(parent));
  assertValid(place >= 0, 'unmerged leaf is misplaced');
  for (const index of above.slice(0, place)) {
    const node = tree[index];
    const isListed = node?.nodeType !== 'parent' || node.parent.unmergedLeaves.includes(leaf);
    assertValid(isListed, 'unmerged leaf is not listed');
  }
}

/** Returns the user ID, since each leaf represents an account. */
export function getIdentity({ credential }: Pick<LeafNode, 'credential'>): string {
  assertValid(credential.credentialType === 'basic', 'unsupported credential');
  return new TextDecoder().decode(credential.identity);
}

/** Throws if the condition is false, using `what` to describe the problem. */
export function assertValid(condition: boolean, what: string): asserts condition {
  if (!condition) throw new ClientError('CORRUPT_ENTRY', `invalid group data: ${what}`);
}
