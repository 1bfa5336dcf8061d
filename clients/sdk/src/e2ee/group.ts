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
  commitOf,
  type GroupChange,
  grown,
  type OwnPart,
  placeIn,
  repeated,
  welcomeToNobody,
} from './group-commit.ts';
import { type Bytes, makeSuite, ownBytes, type Suite, SUITE_NAME } from './suite.ts';
import { checkTree, demand, identityOf } from './tree-check.ts';

export type Group = ClientState;

export interface Account {
  readonly userId: UserId;
  /** Both keys are Ed25519. The private key is in PKCS #8 format. */
  readonly publicKey: Bytes;
  readonly privateKey: Bytes;
}

/** The private keys that let a key package's creator join the group for which the package was claimed. */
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
interface Entry {
  readonly place: string;
  readonly joinerSecret: Uint8Array;
  readonly privatePathIn: (tree: RatchetTree, leaf: LeafIndex) => Promise<PrivateKeyPath>;
}

const CONFIG: ClientState['clientConfig'] = {
  ...defaultClientConfig,
  // Allow one leaf per account, regardless of its key.
  keyPackageEqualityConfig: {
    compareKeyPackages: (a, b) => identityOf(a.leafNode) === identityOf(b.leafNode),
    compareKeyPackageToLeafNode: (a, b) => identityOf(a.leafNode) === identityOf(b),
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
    return new Groups(await makeSuite());
  }

  async newAccount(userId: UserId): Promise<Account> {
    const { publicKey, signKey } = await this.suite.signature.keygen();
    return { userId, publicKey: ownBytes(publicKey), privateKey: ownBytes(signKey) };
  }

  /** Creates a single-use key package that lets others add the account to a group until `endTimeMs`. */
  async newPackage(
    account: Account,
    endTimeMs: number,
  ): Promise<{ readonly open: Bytes; readonly keys: PackageKeys }> {
    const { keyPackage, keys } = await this.#package(account, endTimeMs);
    const message: MLSMessage = { version: 'mls10', wireformat: 'mls_key_package', keyPackage };
    return {
      open: ownBytes(encodeMlsMessage(message)),
      keys: {
        ref: ownBytes(await makeKeyPackageRef(keyPackage, this.suite.hash)),
        initKey: ownBytes(keys.initPrivateKey),
        leafKey: ownBytes(keys.hpkePrivateKey),
      },
    };
  }

  /**
   * Creates a group containing the account and the owners of the key packages. The Welcome adds those users and
   * contains the tree. If there are no other members, `own` is omitted.
   */
  async found(
    account: Account,
    groupId: Bytes,
    packages: readonly Bytes[],
    place = '',
  ): Promise<{ readonly group: Group; readonly welcome: Bytes; readonly own?: OwnPart }> {
    const { keyPackage, keys } = await this.#package(account, Date.now() + 1_000);
    const made = await createGroup(groupId, keyPackage, keys, [], this.suite, CONFIG);
    const alone = lean(made);
    if (packages.length === 0)
      return { group: alone, welcome: await welcomeToNobody(alone, this.suite) };
    const { group, welcome, own } = await this.change(alone, { add: packages, remove: [], place });
    demand(welcome !== undefined, 'missing Welcome');
    return { group, welcome, own };
  }

  /** Always produces a new secret. The group must have at least one other member after the change. */
  change(group: Group, change: MemberChange): Promise<GroupChange> {
    const leaves = new Map<string, number>();
    for (const [index, node] of group.ratchetTree.entries())
      if (node?.nodeType === 'leaf') leaves.set(identityOf(node.leaf), index / 2);
    const removes = change.remove.map((user): Proposal => {
      const removed = leaves.get(user);
      demand(removed !== undefined, 'removed user is not a member');
      return { proposalType: 'remove', remove: { removed } };
    });
    const adds = change.add.map((bytes): Proposal => {
      const message = decoded(bytes);
      demand(message.wireformat === 'mls_key_package', 'not a key package');
      return { proposalType: 'add', add: { keyPackage: message.keyPackage } };
    });
    const { place = '' } = change;
    return commitOf(group, { proposals: [...removes, ...adds], place }, this.suite);
  }

  /** Returns the group after another member's commit, or undefined if the commit removed this account. */
  async follow(group: Group, commit: Bytes, place = ''): Promise<Group | undefined> {
    const message = decoded(commit);
    demand(message.wireformat === 'mls_public_message', 'not a public message');
    const { content } = message.publicMessage;
    demand(content.contentType === 'commit', 'not a commit');
    const isOfHere = new TextDecoder().decode(content.authenticatedData) === place;
    demand(isOfHere, 'wrong context');
    const { proposals, path } = content.commit;
    demand(
      content.sender.senderType === 'member' && path !== undefined,
      'commit has no member update path',
    );
    const before = group.ratchetTree[leafToNodeIndex(toLeafIndex(content.sender.leafIndex))];
    demand(
      before?.nodeType === 'leaf' && isSameAccount(before.leaf, path.leafNode),
      'account key changed',
    );
    const own = group.privatePath.leafIndex;
    let isRemoved = false;
    for (const each of proposals) {
      const proposal = each.proposalOrRefType === 'proposal' ? each.proposal : undefined;
      const kind = proposal?.proposalType;
      demand(kind === 'add' || kind === 'remove', 'unsupported proposal');
      if (proposal?.proposalType === 'remove') isRemoved ||= proposal.remove.removed === own;
    }
    const { suite } = this;
    const { keySchedule, groupContext, ratchetTree } = group;
    if (isRemoved) {
      // The same commit may reassign this account's leaf to another member, and the library would then treat that leaf
      // as this account's own.
      const { membershipKey } = keySchedule;
      const { publicMessage } = message;
      await unprotectPublicMessage(membershipKey, groupContext, ratchetTree, publicMessage, suite);
      return undefined;
    }
    const taken = await processPublicMessage(group, message.publicMessage, emptyPskIndex, suite);
    return lean(taken.newState);
  }

  /** Returns the group after a commit made by another device of this account. */
  async repeat(group: Group, commit: Bytes, { seed }: OwnPart): Promise<Group> {
    const message = decoded(commit);
    demand(message.wireformat === 'mls_public_message', 'not a public message');
    return repeated(group, message.publicMessage, seed, this.suite);
  }

  /** Joins a group that another device of this account created. */
  async enter(
    account: Account,
    welcome: Bytes,
    { seed, joinerSecret }: OwnPart,
    place = '',
  ): Promise<Group> {
    const message = decoded(welcome);
    demand(message.wireformat === 'mls_welcome', 'not a Welcome');
    return this.#in(account, await this.#infoOf(message.welcome, joinerSecret), {
      place,
      joinerSecret,
      privatePathIn: async (tree, leaf) => (await grown(tree, leaf, seed, this.suite)).privatePath,
    });
  }

  /** Checks the package's owner, because the server could return another user's package. */
  isPackageOf(bytes: Bytes, user: UserId): boolean {
    const message = decoded(bytes);
    return (
      message.wireformat === 'mls_key_package' && identityOf(message.keyPackage.leafNode) === user
    );
  }

  /** Returns the keys of the package that a Welcome was created for. */
  invitation<T extends PackageKeys>(welcome: Bytes, packages: readonly T[]): T | undefined {
    const message = decoded(welcome);
    if (message.wireformat !== 'mls_welcome') return undefined;
    const refs = new Set(message.welcome.secrets.map(({ newMember }) => toBase64(newMember)));
    return packages.find(({ ref }) => refs.has(toBase64(ref)));
  }

  async join(account: Account, welcome: Bytes, keys: PackageKeys, place = ''): Promise<Group> {
    const message = decoded(welcome);
    demand(message.wireformat === 'mls_welcome', 'not a Welcome');
    const { joinerSecret, pathSecret } = await this.#opened(message.welcome, keys);
    const info = await this.#infoOf(message.welcome, joinerSecret);
    const { suite } = this;
    return this.#in(account, info, {
      place,
      joinerSecret,
      privatePathIn: async (tree, leaf) => {
        const own = { leafIndex: leaf, privateKeys: { [leafToNodeIndex(leaf)]: keys.leafKey } };
        if (pathSecret === undefined) return own;
        const meeting = firstCommonAncestor(tree, leaf, toLeafIndex(info.signer));
        const above = await pathToRoot(tree, meeting, pathSecret, suite.kdf);
        return mergePrivateKeyPaths(await toPrivateKeyPath(above, leaf, suite), own);
      },
    });
  }

  /** Validates and returns the group that a Welcome describes. */
  async #in(
    account: Account,
    info: GroupInfo,
    { place, joinerSecret, privatePathIn }: Entry,
  ): Promise<Group> {
    const { suite } = this;
    const { groupContext, confirmationTag } = info;
    const tree = ratchetTreeFromExtension(info);
    demand(
      tree !== undefined && groupContext.cipherSuite === SUITE_NAME,
      'missing tree or wrong cipher suite',
    );
    const signer = tree[leafToNodeIndex(toLeafIndex(info.signer))];
    demand(signer?.nodeType === 'leaf', 'signer is not a member');
    const { signaturePublicKey } = signer.leaf;
    const isSigned = await verifyGroupInfoSignature(info, signaturePublicKey, suite.signature);
    demand(isSigned, 'invalid signature');
    demand(placeIn(info) === place, 'wrong context');
    await checkTree(tree, groupContext, suite);
    const leafIndex = toLeafIndex(ownLeafOf(tree, account));
    const zeroes = new Uint8Array(suite.kdf.size);
    const isConfirmed = await verifyGroupInfoConfirmationTag(info, joinerSecret, zeroes, suite);
    demand(isConfirmed, 'invalid confirmation tag');
    const [keySchedule] = await deriveKeySchedule(joinerSecret, zeroes, groupContext, suite.kdf);
    return {
      groupContext,
      ratchetTree: tree,
      privatePath: await privatePathIn(tree, leafIndex),
      signaturePrivateKey: account.privateKey,
      confirmationTag,
      keySchedule,
      ...UNUSED,
    };
  }

  /** Returns the secret that encrypts messages from this commit onward. */
  async secretOf(group: Group): Promise<Bytes> {
    const { exporterSecret } = group.keySchedule;
    const nothing = new Uint8Array();
    return ownBytes(
      await mlsExporter(exporterSecret, SECRET_LABEL, nothing, SECRET_BYTES, this.suite),
    );
  }

  /** Maps each member to their account key. */
  membersOf(group: Group): Map<UserId, Bytes> {
    return new Map(
      getGroupMembers(group).map((leaf) => [identityOf(leaf), ownBytes(leaf.signaturePublicKey)]),
    );
  }

  encode(group: Group): Bytes {
    return ownBytes(encodeGroupState(group));
  }

  decode(bytes: Bytes): Group {
    const group = decodeGroupState(bytes, 0)?.[0];
    demand(group !== undefined, 'malformed state');
    return { ...group, clientConfig: CONFIG };
  }

  async #package(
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

  async #opened(welcome: Welcome, { ref, initKey }: PackageKeys) {
    const { hpke } = this.suite;
    const key = await hpke.importPrivateKey(initKey);
    const secrets = await decryptGroupSecrets(key, ref, welcome, hpke);
    demand(secrets !== undefined && secrets.psks.length === 0, 'missing or unsupported secrets');
    return secrets;
  }

  async #infoOf(welcome: Welcome, joinerSecret: Uint8Array): Promise<GroupInfo> {
    const zeroes = new Uint8Array(this.suite.kdf.size);
    const info = await decryptGroupInfo(welcome, joinerSecret, zeroes, this.suite);
    demand(info !== undefined, 'missing group info');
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

function lean(group: ClientState): Group {
  return { ...group, ...UNUSED };
}

function decoded(bytes: Bytes): MLSMessage {
  const message = decodeMlsMessage(bytes, 0)?.[0];
  demand(message !== undefined, 'malformed message');
  return message;
}

function isSameAccount(a: LeafNode, b: LeafNode): boolean {
  const isSameKey = constantTimeEqual(a.signaturePublicKey, b.signaturePublicKey);
  return isSameKey && identityOf(a) === identityOf(b);
}

function ownLeafOf(tree: RatchetTree, account: Account): number {
  const index = tree.findIndex(
    (node) => node?.nodeType === 'leaf' && identityOf(node.leaf) === account.userId,
  );
  const node = tree[index];
  const isOwn =
    node?.nodeType === 'leaf' && constantTimeEqual(node.leaf.signaturePublicKey, account.publicKey);
  demand(isOwn, 'own leaf is missing');
  return index / 2;
}
