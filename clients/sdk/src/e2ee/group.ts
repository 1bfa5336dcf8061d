/**
 * MLS (RFC 9420) groups of accounts, including their members and the shared secret from the latest commit. Groups are
 * immutable. Each change returns a new group, so nothing needs to be rolled back if the server rejects a commit.
 */
import { defaultClientConfig } from 'ts-mls/clientConfig.js';
import {
  type ClientState,
  createGroup,
  decodeGroupState,
  encodeGroupState,
  getGroupMembers,
} from 'ts-mls/clientState.js';
import {
  type GroupInfo,
  ratchetTreeFromExtension,
  verifyGroupInfoConfirmationTag,
  verifyGroupInfoSignature,
} from 'ts-mls/groupInfo.js';
import {
  generateKeyPackageWithKey,
  type KeyPackage,
  makeKeyPackageRef,
  type PrivateKeyPackage,
} from 'ts-mls/keyPackage.js';
import { deriveKeySchedule, mlsExporter } from 'ts-mls/keySchedule.js';
import type { LeafNode } from 'ts-mls/leafNode.js';
import { decodeMlsMessage, encodeMlsMessage, type MLSMessage } from 'ts-mls/message.js';
import { unprotectPublicMessage } from 'ts-mls/messageProtectionPublic.js';
import { pathToRoot } from 'ts-mls/pathSecrets.js';
import {
  mergePrivateKeyPaths,
  type PrivateKeyPath,
  toPrivateKeyPath,
} from 'ts-mls/privateKeyPath.js';
import { processPublicMessage } from 'ts-mls/processMessages.js';
import type { Proposal } from 'ts-mls/proposal.js';
import { emptyPskIndex } from 'ts-mls/pskIndex.js';
import type { RatchetTree } from 'ts-mls/ratchetTree.js';
import { type LeafIndex, leafToNodeIndex, toLeafIndex } from 'ts-mls/treemath.js';
import { firstCommonAncestor } from 'ts-mls/updatePath.js';
import { constantTimeEqual } from 'ts-mls/util/constantTimeCompare.js';
import { decryptGroupInfo, decryptGroupSecrets, type Welcome } from 'ts-mls/welcome.js';
import { toBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import {
  buildCommit,
  type GroupChange,
  derivePath,
  type OwnCommitSecrets,
  readPosition,
  replayCommit,
  createEmptyWelcome,
} from './group-commit.ts';
import { type Bytes, createSuite, toUnshared, type Suite, SUITE_NAME } from './suite.ts';
import { checkTree, assertValid, getIdentity } from './tree-check.ts';

export type Group = ClientState;

export interface Account {
  readonly userId: UserId;
  /** Both keys are Ed25519. The private key is in PKCS #8 format. */
  readonly publicKey: Bytes;
  readonly privateKey: Bytes;
}

/** The private keys that the creator of a key package needs in order to join the group that claimed the package. */
export interface PackageKeys {
  /** Identifies the package in a Welcome. */
  readonly ref: Bytes;
  readonly initKey: Bytes;
  readonly leafKey: Bytes;
}

export interface MemberChange {
  /** The key packages of the members to add. */
  readonly add: readonly Bytes[];
  readonly remove: readonly UserId[];
  /** The log position that the change is bound to. Other members reject the change at any other position. */
  readonly place?: string;
}

/** The data that a member needs to join a group. */
interface JoinInput {
  readonly place: string;
  readonly joinerSecret: Uint8Array;
  readonly getPrivatePath: (tree: RatchetTree, leaf: LeafIndex) => Promise<PrivateKeyPath>;
}

const CONFIG: ClientState['clientConfig'] = {
  ...defaultClientConfig,
  // Allow one leaf per account, regardless of its key.
  keyPackageEqualityConfig: {
    compareKeyPackages: (a, b) => getIdentity(a.leafNode) === getIdentity(b.leafNode),
    compareKeyPackageToLeafNode: (a, b) => getIdentity(a.leafNode) === getIdentity(b),
  },
};
const CAPABILITIES = {
  versions: ['mls10' as const],
  ciphersuites: [SUITE_NAME],
  extensions: [],
  proposals: [],
  credentials: ['basic' as const],
};
const SECRET_LABEL = 'parley message';
const SECRET_BYTES = 32;

export class Groups {
  readonly suite: Suite;

  private constructor(suite: Suite) {
    this.suite = suite;
  }

  static async open(): Promise<Groups> {
    return new Groups(await createSuite());
  }

  async createAccount(userId: UserId): Promise<Account> {
    const { publicKey, signKey } = await this.suite.signature.keygen();
    return { userId, publicKey: toUnshared(publicKey), privateKey: toUnshared(signKey) };
  }

  /** Creates a single-use key package that lets others add the account to a group until `endTimeMs`. */
  async createPackage(
    account: Account,
    endTimeMs: number,
  ): Promise<{ readonly open: Bytes; readonly keys: PackageKeys }> {
    const { keyPackage, keys } = await this.#generatePackage(account, endTimeMs);
    const message: MLSMessage = { version: 'mls10', wireformat: 'mls_key_package', keyPackage };
    return {
      open: toUnshared(encodeMlsMessage(message)),
      keys: {
        ref: toUnshared(await makeKeyPackageRef(keyPackage, this.suite.hash)),
        initKey: toUnshared(keys.initPrivateKey),
        leafKey: toUnshared(keys.hpkePrivateKey),
      },
    };
  }

  /**
   * Creates a group containing the account and the owners of the key packages. The Welcome adds those users and
   * contains the tree. If there are no other members, `own` is omitted.
   */
  async create(
    account: Account,
    groupId: Bytes,
    packages: readonly Bytes[],
    place = '',
  ): Promise<{ readonly group: Group; readonly welcome: Bytes; readonly own?: OwnCommitSecrets }> {
    const { keyPackage, keys } = await this.#generatePackage(account, Date.now() + 1_000);
    const made = await createGroup(groupId, keyPackage, keys, [], this.suite, CONFIG);
    const alone = stripUnused(made);
    if (packages.length === 0)
      return { group: alone, welcome: await createEmptyWelcome(alone, this.suite) };
    const { group, welcome, own } = await this.change(alone, { add: packages, remove: [], place });
    assertValid(welcome !== undefined, 'missing Welcome');
    return { group, welcome, own };
  }

  /** Always produces a new secret. The group must have at least one other member after the change. */
  change(group: Group, change: MemberChange): Promise<GroupChange> {
    const leaves = new Map<string, number>();
    for (const [index, node] of group.ratchetTree.entries())
      if (node?.nodeType === 'leaf') leaves.set(getIdentity(node.leaf), index / 2);
    const removes = change.remove.map((user): Proposal => {
      const removed = leaves.get(user);
      assertValid(removed !== undefined, 'removed user is not a member');
      return { proposalType: 'remove', remove: { removed } };
    });
    const adds = change.add.map((bytes): Proposal => {
      const message = decodeMessage(bytes);
      assertValid(message.wireformat === 'mls_key_package', 'not a key package');
      return { proposalType: 'add', add: { keyPackage: message.keyPackage } };
    });
    const { place = '' } = change;
    return buildCommit(group, { proposals: [...removes, ...adds], place }, this.suite);
  }

  /** Applies another member's commit and returns the updated group, or undefined if the commit removed this account. */
  async follow(group: Group, commit: Bytes, place = ''): Promise<Group | undefined> {
    const message = decodeMessage(commit);
    assertValid(message.wireformat === 'mls_public_message', 'not a public message');
    const { content } = message.publicMessage;
    assertValid(content.contentType === 'commit', 'not a commit');
    const isOfHere = new TextDecoder().decode(content.authenticatedData) === place;
    assertValid(isOfHere, 'wrong context');
    const { proposals, path } = content.commit;
    assertValid(
      content.sender.senderType === 'member' && path !== undefined,
      'commit has no member update path',
    );
    const before = group.ratchetTree[leafToNodeIndex(toLeafIndex(content.sender.leafIndex))];
    assertValid(
      before?.nodeType === 'leaf' && isSameAccount(before.leaf, path.leafNode),
      'account key changed',
    );
    const own = group.privatePath.leafIndex;
    let isRemoved = false;
    for (const each of proposals) {
      const proposal = each.proposalOrRefType === 'proposal' ? each.proposal : undefined;
      const kind = proposal?.proposalType;
      assertValid(kind === 'add' || kind === 'remove', 'unsupported proposal');
      if (proposal?.proposalType === 'remove') isRemoved ||= proposal.remove.removed === own;
    }
    const { suite } = this;
    const { keySchedule, groupContext, ratchetTree } = group;
    if (isRemoved) {
      // The commit that removes this account may also give its leaf to another member, and the library would mistake
      // that leaf for this account's own.
      const { membershipKey } = keySchedule;
      const { publicMessage } = message;
      await unprotectPublicMessage(membershipKey, groupContext, ratchetTree, publicMessage, suite);
      return undefined;
    }
    const taken = await processPublicMessage(group, message.publicMessage, emptyPskIndex, suite);
    return stripUnused(taken.newState);
  }

  /** Applies a commit made by another device on this account and returns the updated group. */
  async replay(group: Group, commit: Bytes, { seed }: OwnCommitSecrets): Promise<Group> {
    const message = decodeMessage(commit);
    assertValid(message.wireformat === 'mls_public_message', 'not a public message');
    return replayCommit(group, message.publicMessage, seed, this.suite);
  }

  /** Joins a group that another device of this account created. */
  async joinOwn(
    account: Account,
    welcome: Bytes,
    { seed, joinerSecret }: OwnCommitSecrets,
    place = '',
  ): Promise<Group> {
    const message = decodeMessage(welcome);
    assertValid(message.wireformat === 'mls_welcome', 'not a Welcome');
    return this.#buildGroup(account, await this.#decryptInfo(message.welcome, joinerSecret), {
      place,
      joinerSecret,
      getPrivatePath: async (tree, leaf) =>
        (await derivePath(tree, leaf, seed, this.suite)).privatePath,
    });
  }

  /** Checks that the package belongs to `user`, because the server could return someone else's package. */
  isOwnedBy(bytes: Bytes, user: UserId): boolean {
    const message = decodeMessage(bytes);
    return (
      message.wireformat === 'mls_key_package' && getIdentity(message.keyPackage.leafNode) === user
    );
  }

  /** Returns the keys for the key package that the Welcome is addressed to. */
  invitation<T extends PackageKeys>(welcome: Bytes, packages: readonly T[]): T | undefined {
    const message = decodeMessage(welcome);
    if (message.wireformat !== 'mls_welcome') return undefined;
    const refs = new Set(message.welcome.secrets.map(({ newMember }) => toBase64(newMember)));
    return packages.find(({ ref }) => refs.has(toBase64(ref)));
  }

  async join(account: Account, welcome: Bytes, keys: PackageKeys, place = ''): Promise<Group> {
    const message = decodeMessage(welcome);
    assertValid(message.wireformat === 'mls_welcome', 'not a Welcome');
    const { joinerSecret, pathSecret } = await this.#decryptWelcome(message.welcome, keys);
    const info = await this.#decryptInfo(message.welcome, joinerSecret);
    const { suite } = this;
    return this.#buildGroup(account, info, {
      place,
      joinerSecret,
      getPrivatePath: async (tree, leaf) => {
        const own = { leafIndex: leaf, privateKeys: { [leafToNodeIndex(leaf)]: keys.leafKey } };
        if (pathSecret === undefined) return own;
        const meeting = firstCommonAncestor(tree, leaf, toLeafIndex(info.signer));
        const above = await pathToRoot(tree, meeting, pathSecret, suite.kdf);
        return mergePrivateKeyPaths(await toPrivateKeyPath(above, leaf, suite), own);
      },
    });
  }

  /** Validates and returns the group that a Welcome describes. */
  async #buildGroup(
    account: Account,
    info: GroupInfo,
    { place, joinerSecret, getPrivatePath }: JoinInput,
  ): Promise<Group> {
    const { suite } = this;
    const { groupContext, confirmationTag } = info;
    const tree = ratchetTreeFromExtension(info);
    assertValid(
      tree !== undefined && groupContext.cipherSuite === SUITE_NAME,
      'missing tree or wrong cipher suite',
    );
    const signer = tree[leafToNodeIndex(toLeafIndex(info.signer))];
    assertValid(signer?.nodeType === 'leaf', 'signer is not a member');
    const { signaturePublicKey } = signer.leaf;
    const isSigned = await verifyGroupInfoSignature(info, signaturePublicKey, suite.signature);
    assertValid(isSigned, 'invalid signature');
    assertValid(readPosition(info) === place, 'wrong context');
    await checkTree(tree, groupContext, suite);
    const leafIndex = toLeafIndex(findOwnLeaf(tree, account));
    const zeroes = new Uint8Array(suite.kdf.size);
    const isConfirmed = await verifyGroupInfoConfirmationTag(info, joinerSecret, zeroes, suite);
    assertValid(isConfirmed, 'invalid confirmation tag');
    const [keySchedule] = await deriveKeySchedule(joinerSecret, zeroes, groupContext, suite.kdf);
    return {
      groupContext,
      ratchetTree: tree,
      privatePath: await getPrivatePath(tree, leafIndex),
      signaturePrivateKey: account.privateKey,
      confirmationTag,
      keySchedule,
      ...UNUSED,
    };
  }

  /** Returns the secret used to encrypt messages from this commit onward. */
  async exportSecret(group: Group): Promise<Bytes> {
    const { exporterSecret } = group.keySchedule;
    const nothing = new Uint8Array();
    return toUnshared(
      await mlsExporter(exporterSecret, SECRET_LABEL, nothing, SECRET_BYTES, this.suite),
    );
  }

  /** Maps each member to their account key. */
  getMembers(group: Group): Map<UserId, Bytes> {
    return new Map(
      getGroupMembers(group).map((leaf) => [
        getIdentity(leaf),
        toUnshared(leaf.signaturePublicKey),
      ]),
    );
  }

  encode(group: Group): Bytes {
    return toUnshared(encodeGroupState(group));
  }

  decode(bytes: Bytes): Group {
    const group = decodeGroupState(bytes, 0)?.[0];
    assertValid(group !== undefined, 'malformed state');
    return { ...group, clientConfig: CONFIG };
  }

  async #generatePackage(
    { userId, publicKey, privateKey }: Account,
    endTimeMs: number,
  ): Promise<{ readonly keyPackage: KeyPackage; readonly keys: PrivateKeyPackage }> {
    const identity = new TextEncoder().encode(userId);
    // Make the package valid immediately, to tolerate clock skew.
    const lifetime = { notBefore: 0n, notAfter: BigInt(Math.ceil(endTimeMs / 1_000)) };
    const { publicPackage, privatePackage } = await generateKeyPackageWithKey(
      { credentialType: 'basic', identity },
      CAPABILITIES,
      lifetime,
      [],
      { signKey: privateKey, publicKey },
      this.suite,
    );
    return { keyPackage: publicPackage, keys: privatePackage };
  }

  async #decryptWelcome(welcome: Welcome, { ref, initKey }: PackageKeys) {
    const { hpke } = this.suite;
    const key = await hpke.importPrivateKey(initKey);
    const secrets = await decryptGroupSecrets(key, ref, welcome, hpke);
    assertValid(
      secrets !== undefined && secrets.psks.length === 0,
      'missing or unsupported secrets',
    );
    return secrets;
  }

  async #decryptInfo(welcome: Welcome, joinerSecret: Uint8Array): Promise<GroupInfo> {
    const zeroes = new Uint8Array(this.suite.kdf.size);
    const info = await decryptGroupInfo(welcome, joinerSecret, zeroes, this.suite);
    assertValid(info !== undefined, 'missing group info');
    return info;
  }
}

/** MLS's own message keys and their associated state are not used. */
const UNUSED = {
  secretTree: [],
  historicalReceiverData: new Map(),
  unappliedProposals: {},
  groupActiveState: { kind: 'active' as const },
  clientConfig: CONFIG,
};

function stripUnused(group: ClientState): Group {
  return { ...group, ...UNUSED };
}

function decodeMessage(bytes: Bytes): MLSMessage {
  const message = decodeMlsMessage(bytes, 0)?.[0];
  assertValid(message !== undefined, 'malformed message');
  return message;
}

function isSameAccount(a: LeafNode, b: LeafNode): boolean {
  const isSameKey = constantTimeEqual(a.signaturePublicKey, b.signaturePublicKey);
  return isSameKey && getIdentity(a) === getIdentity(b);
}

function findOwnLeaf(tree: RatchetTree, account: Account): number {
  const index = tree.findIndex(
    (node) => node?.nodeType === 'leaf' && getIdentity(node.leaf) === account.userId,
  );
  const node = tree[index];
  const isOwn =
    node?.nodeType === 'leaf' && constantTimeEqual(node.leaf.signaturePublicKey, account.publicKey);
  assertValid(isOwn, 'own leaf is missing');
  return index / 2;
}
