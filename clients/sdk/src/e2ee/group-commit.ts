/**
 * Builds a group's next commit from the library's lower-level modules. The library's own function omits the update path
 * for add-only commits, but here every commit must produce a new secret.
 */
import { applyProposals, type ClientState, nextEpochContext } from 'ts-mls/clientState.js';
import type { Commit } from 'ts-mls/commit.js';
import {
  createConfirmationTag,
  createContentCommitSignature,
  verifyConfirmationTag,
} from 'ts-mls/framedContent.js';
import { type GroupInfo, signGroupInfo } from 'ts-mls/groupInfo.js';
import { type KeyPackage, makeKeyPackageRef } from 'ts-mls/keyPackage.js';
import { type EpochSecrets, initializeEpoch } from 'ts-mls/keySchedule.js';
import { encodeMlsMessage } from 'ts-mls/message.js';
import { protectPublicMessage, unprotectPublicMessage } from 'ts-mls/messageProtectionPublic.js';
import { getCommitSecret, pathToRoot } from 'ts-mls/pathSecrets.js';
import {
  mergePrivateKeyPaths,
  type PrivateKeyPath,
  toPrivateKeyPath,
} from 'ts-mls/privateKeyPath.js';
import type { Proposal } from 'ts-mls/proposal.js';
import { emptyPskIndex } from 'ts-mls/pskIndex.js';
import type { PublicMessage } from 'ts-mls/publicMessage.js';
import { encodeRatchetTree, type RatchetTree } from 'ts-mls/ratchetTree.js';
import { treeHashRoot } from 'ts-mls/treeHash.js';
import { type LeafIndex, leafToNodeIndex, toLeafIndex } from 'ts-mls/treemath.js';
import {
  applyUpdatePath,
  createUpdatePath,
  firstCommonAncestor,
  type PathSecret,
} from 'ts-mls/updatePath.js';
import {
  type EncryptedGroupSecrets,
  encryptGroupInfo,
  encryptGroupSecrets,
} from 'ts-mls/welcome.js';
import { type Bytes, toUnshared, randomBytes, type Suite, SUITE_NAME } from './suite.ts';
import { assertValid } from './tree-check.ts';

export interface GroupChange {
  readonly group: ClientState;
  /** A PublicMessage. */
  readonly commit: Bytes;
  /** The Welcome for added members, including the tree. */
  readonly welcome?: Bytes;
  readonly own: OwnCommitSecrets;
}

/**
 * The extra data that an account's other devices need in order to process a commit made by the same account. Everything
 * else is in the commit itself.
 */
export interface OwnCommitSecrets {
  /** All path secrets are derived from this seed. */
  readonly seed: Bytes;
  /** Lets the other devices join the group if this commit creates it. */
  readonly joinerSecret: Bytes;
}

const WIRE = 'mls_public_message';
const SECRET_BYTES = 32;
/** From the private-use range of RFC 9420 (section 17.3). */
const PLACE = 0xf0a0;

/** The group must have at least one other member after the commit, because an update path without recipients does not produce a secret. */
export async function buildCommit(
  group: ClientState,
  { proposals, place }: { readonly proposals: readonly Proposal[]; readonly place: string },
  suite: Suite,
): Promise<GroupChange> {
  const own = toLeafIndex(group.privatePath.leafIndex);
  const inside = proposals.map((proposal) => ({
    proposalOrRefType: 'proposal' as const,
    proposal,
  }));
  const applied = await applyProposals(group, inside, own, emptyPskIndex, true, suite);
  assertValid(applied.additionalResult.kind === 'memberCommit', 'unsupported proposal');
  const added = applied.additionalResult.addedLeafNodes;
  const seed = randomBytes(SECRET_BYTES);
  const [tree, path, pathSecrets] = await createUpdatePath(
    applied.tree,
    own,
    group.groupContext,
    group.signaturePrivateKey,
    // `createUpdatePath` only uses the RNG to generate the seed.
    { ...suite, rng: { randomBytes: () => seed } },
    added.map(([leaf]) => leafToNodeIndex(leaf)),
  );
  assertValid(pathSecrets.length > 0, 'no other members');
  const { secret, privatePath } = await derivePath(tree, own, seed, suite);
  const { commit, secrets, ...state } = await signCommit(
    group,
    { tree, secret, content: { proposals: inside, path }, place },
    suite,
  );
  const next: ClientState = {
    ...group,
    ...state,
    ratchetTree: tree,
    keySchedule: secrets.keySchedule,
    privatePath: mergePrivateKeyPaths(group.privatePath, privatePath),
  };
  const guests = { added, secrets, pathSecrets, place };
  return {
    group: next,
    commit,
    own: { seed, joinerSecret: toUnshared(secrets.joinerSecret) },
    ...(added.length === 0 ? {} : { welcome: await createWelcome(next, guests, suite) }),
  };
}

/** Derives the commit secret and the private keys of a leaf and its path from that leaf's seed. */
export async function derivePath(
  tree: RatchetTree,
  leaf: LeafIndex,
  seed: Bytes,
  suite: Suite,
): Promise<{ readonly secret: Uint8Array; readonly privatePath: PrivateKeyPath }> {
  const at = leafToNodeIndex(leaf);
  return {
    secret: await getCommitSecret(tree, at, seed, suite.kdf),
    privatePath: await toPrivateKeyPath(await pathToRoot(tree, at, seed, suite.kdf), leaf, suite),
  };
}

/** Applies a commit made by another device on this account and returns the updated group. */
export async function replayCommit(
  group: ClientState,
  message: PublicMessage,
  seed: Bytes,
  suite: Suite,
): Promise<ClientState> {
  const { groupContext: before, keySchedule, ratchetTree, privatePath, confirmationTag } = group;
  const own = toLeafIndex(privatePath.leafIndex);
  const { membershipKey, initSecret } = keySchedule;
  const { content, auth } = await unprotectPublicMessage(
    membershipKey,
    before,
    ratchetTree,
    message,
    suite,
  );
  assertValid(content.contentType === 'commit' && auth.contentType === 'commit', 'not a commit');
  const { proposals, path } = content.commit;
  assertValid(path !== undefined, 'commit has no update path');
  const applied = await applyProposals(group, proposals, own, emptyPskIndex, false, suite);
  const tree = await applyUpdatePath(applied.tree, own, path, suite.hash);
  const { secret, privatePath: ownPath } = await derivePath(tree, own, seed, suite);
  const groupContext = await nextEpochContext(
    before,
    WIRE,
    content,
    auth.signature,
    await treeHashRoot(tree, suite.hash),
    confirmationTag,
    suite.hash,
  );
  const nothing = new Uint8Array(suite.kdf.size);
  const next = await initializeEpoch(initSecret, secret, groupContext, nothing, suite.kdf);
  const { confirmationKey } = next.keySchedule;
  const { confirmedTranscriptHash: hash } = groupContext;
  const isConfirmed = await verifyConfirmationTag(
    confirmationKey,
    auth.confirmationTag,
    hash,
    suite.hash,
  );
  assertValid(isConfirmed, 'seed does not match the commit');
  return {
    ...group,
    groupContext,
    ratchetTree: tree,
    keySchedule: next.keySchedule,
    confirmationTag: auth.confirmationTag,
    privatePath: mergePrivateKeyPaths(privatePath, ownPath),
  };
}

interface CommitInput {
  /** The tree after the commit. */
  readonly tree: RatchetTree;
  /** The secret produced by the update path. */
  readonly secret: Uint8Array;
  readonly content: Commit;
  readonly place: string;
}

/** Returns the commit as other members will receive it, along with the resulting changes to the group state. */
async function signCommit(
  group: ClientState,
  { tree, secret, content: inside, place }: CommitInput,
  suite: Suite,
): Promise<
  Pick<ClientState, 'groupContext' | 'confirmationTag'> & {
    readonly secrets: EpochSecrets;
    readonly commit: Bytes;
  }
> {
  const { groupContext: before, keySchedule, signaturePrivateKey, privatePath } = group;
  const { signature, framedContent: content } = await createContentCommitSignature(
    before,
    WIRE,
    inside,
    { senderType: 'member', leafIndex: privatePath.leafIndex },
    new TextEncoder().encode(place),
    signaturePrivateKey,
    suite.signature,
  );
  const groupContext = await nextEpochContext(
    before,
    WIRE,
    content,
    signature,
    await treeHashRoot(tree, suite.hash),
    group.confirmationTag,
    suite.hash,
  );
  const nothing = new Uint8Array(suite.kdf.size);
  const { initSecret, membershipKey } = keySchedule;
  const secrets = await initializeEpoch(initSecret, secret, groupContext, nothing, suite.kdf);
  const confirmationTag = await createConfirmationTag(
    secrets.keySchedule.confirmationKey,
    groupContext.confirmedTranscriptHash,
    suite.hash,
  );
  const auth = { contentType: 'commit' as const, signature, confirmationTag };
  const whole = { wireformat: WIRE, content, auth } as const;
  const publicMessage = await protectPublicMessage(membershipKey, before, whole, suite);
  const commit = encodeMlsMessage({ version: 'mls10', wireformat: WIRE, publicMessage });
  return { groupContext, confirmationTag, secrets, commit: toUnshared(commit) };
}

interface WelcomeInput {
  readonly added: readonly (readonly [LeafIndex, KeyPackage])[];
  readonly secrets: Pick<EpochSecrets, 'welcomeSecret' | 'joinerSecret'>;
  readonly pathSecrets: readonly PathSecret[];
  readonly place: string;
}

/** Returns the log position that a Welcome is bound to, or '' if it does not specify one. */
export function readPosition({ extensions }: GroupInfo): string {
  const found = extensions.find(({ extensionType }) => extensionType === PLACE);
  return new TextDecoder().decode(found?.extensionData);
}

async function createWelcome(
  group: ClientState,
  guests: WelcomeInput,
  suite: Suite,
): Promise<Bytes> {
  const { groupContext, ratchetTree: tree, confirmationTag, signaturePrivateKey } = group;
  const own = toLeafIndex(group.privatePath.leafIndex);
  const { joinerSecret, welcomeSecret } = guests.secrets;
  const extensionData = encodeRatchetTree(tree);
  const info = await signGroupInfo(
    {
      groupContext,
      extensions: [
        { extensionType: 'ratchet_tree', extensionData },
        { extensionType: PLACE, extensionData: new TextEncoder().encode(guests.place) },
      ],
      confirmationTag,
      signer: own,
    },
    signaturePrivateKey,
    suite.signature,
  );
  const encryptedGroupInfo = await encryptGroupInfo(info, welcomeSecret, suite);
  const invite = async ([leaf, pack]: readonly [
    LeafIndex,
    KeyPackage,
  ]): Promise<EncryptedGroupSecrets> => {
    const meeting = firstCommonAncestor(tree, leaf, own);
    const pathSecret = guests.pathSecrets.find(({ nodeIndex }) => nodeIndex === meeting)?.secret;
    const { enc: kemOutput, ct: ciphertext } = await encryptGroupSecrets(
      await suite.hpke.importPublicKey(pack.initKey),
      encryptedGroupInfo,
      { joinerSecret, pathSecret, psks: [] },
      suite.hpke,
    );
    const newMember = await makeKeyPackageRef(pack, suite.hash);
    return { newMember, encryptedGroupSecrets: { kemOutput, ciphertext } };
  };
  const secrets = await Promise.all(guests.added.map(invite));
  const welcome = { cipherSuite: SUITE_NAME, secrets, encryptedGroupInfo };
  return toUnshared(encodeMlsMessage({ version: 'mls10', wireformat: 'mls_welcome', welcome }));
}

/** Builds a well-formed Welcome that no one can decrypt, for a single-member group. */
export function createEmptyWelcome(group: ClientState, suite: Suite): Promise<Bytes> {
  const secrets = { joinerSecret: new Uint8Array(), welcomeSecret: randomBytes(SECRET_BYTES) };
  return createWelcome(group, { added: [], secrets, pathSecrets: [], place: '' }, suite);
}
