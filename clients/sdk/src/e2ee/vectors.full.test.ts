// @requires mls-vectors
/** Runs the public MLS test vectors. They are not part of this repository, so set MLS_VECTORS to a directory that contains them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, it } from 'mocha';
import { joinGroup, makePskIndex, type ClientState } from 'ts-mls/clientState.js';
import { decryptWithLabel } from 'ts-mls/crypto/hpke.js';
import { deriveSecret, expandWithLabel } from 'ts-mls/crypto/kdf.js';
import { signWithLabel, verifyWithLabel } from 'ts-mls/crypto/signature.js';
import { decodeGroupContext } from 'ts-mls/groupContext.js';
import { acceptAll } from 'ts-mls/incomingMessageAction.js';
import { makeKeyPackageRef } from 'ts-mls/keyPackage.js';
import { initializeEpoch, mlsExporter } from 'ts-mls/keySchedule.js';
import { decodeMlsMessage, type MLSMessage } from 'ts-mls/message.js';
import { processMessage } from 'ts-mls/processMessages.js';
import { decodeRatchetTree } from 'ts-mls/ratchetTree.js';
import { toBase64 } from '../media/bytes.ts';
import { Groups } from './group.ts';
import { checkTree } from './tree-check.ts';

const groups = Groups.open();

describe('the public MLS test vectors', () => {
  it('match for labels, signatures and encryption', async () => {
    const { suite } = await groups;
    for (const each of loadVectors<CryptoBasics>('crypto-basics')) {
      const { derive_secret: d, expand_with_label: e, encrypt_with_label: s } = each;
      assert.deepEqual(await deriveSecret(fromHex(d.secret), d.label, suite.kdf), fromHex(d.out));
      const expanded = expandWithLabel(
        fromHex(e.secret),
        e.label,
        fromHex(e.context),
        e.length,
        suite.kdf,
      );
      assert.deepEqual(await expanded, fromHex(e.out));
      const { label, content, priv, pub, signature } = each.sign_with_label;
      const signed = await signWithLabel(toPkcs8(priv), label, fromHex(content), suite.signature);
      for (const one of [signed, fromHex(signature)])
        assert.ok(
          await verifyWithLabel(fromHex(pub), label, fromHex(content), one, suite.signature),
        );
      const key = await suite.hpke.importPrivateKey(fromHex(s.priv));
      const [kem, sealed] = [fromHex(s.kem_output), fromHex(s.ciphertext)];
      const open = await decryptWithLabel(
        key,
        s.label,
        fromHex(s.context),
        kem,
        sealed,
        suite.hpke,
      );
      assert.deepEqual(open, fromHex(s.plaintext));
    }
  });

  it('match for the secrets of each epoch', async () => {
    const { suite } = await groups;
    for (const { initial_init_secret: first, epochs } of loadVectors<KeySchedule>('key-schedule')) {
      let init: Uint8Array = fromHex(first);
      for (const epoch of epochs) {
        const context = decodeGroupContext(fromHex(epoch.group_context), 0)?.[0];
        assert.ok(context !== undefined);
        const [commit, psk] = [fromHex(epoch.commit_secret), fromHex(epoch.psk_secret)];
        const { keySchedule } = await initializeEpoch(init, commit, context, psk, suite.kdf);
        assert.deepEqual(keySchedule.exporterSecret, fromHex(epoch.exporter_secret));
        const { label, context: about, length, secret } = epoch.exporter;
        const exported = mlsExporter(
          keySchedule.exporterSecret,
          label,
          fromHex(about),
          length,
          suite,
        );
        assert.deepEqual(await exported, fromHex(secret));
        init = keySchedule.initSecret;
      }
    }
  });

  it('have trees that pass the join check, unless a signature was made for another group', async () => {
    const { suite } = await groups;
    for (const { tree, tree_hashes: hashes, group_id: id } of loadVectors<Tree>(
      'tree-validation',
    )) {
      const decoded = decodeRatchetTree(fromHex(tree), 0)?.[0];
      assert.ok(decoded !== undefined);
      const root = hashes[2 ** Math.floor(Math.log2(hashes.length)) - 1];
      const context = { groupId: fromHex(id), treeHash: fromHex(root ?? '') };
      await checkTree(decoded, context, suite);
      const other = { groupId: fromHex(`00${id}`), treeHash: fromHex(id) };
      await assert.rejects(checkTree(decoded, other, suite), /invalid group data/);
    }
  });

  for (const name of ['welcome', 'handling-commit', 'random'])
    it(`bring a passive client to the expected state: ${name}`, async () => {
      for (const each of loadVectors<PassiveClient>(`passive-client-${name}`))
        await runPassiveClient(each);
    });
});

/** Byte strings are hex-encoded. */
interface CryptoBasics {
  readonly derive_secret: { readonly secret: string; readonly label: string; readonly out: string };
  readonly expand_with_label: {
    readonly secret: string;
    readonly label: string;
    readonly context: string;
    readonly length: number;
    readonly out: string;
  };
  readonly sign_with_label: {
    readonly label: string;
    readonly content: string;
    readonly priv: string;
    readonly pub: string;
    readonly signature: string;
  };
  readonly encrypt_with_label: {
    readonly label: string;
    readonly context: string;
    readonly priv: string;
    readonly kem_output: string;
    readonly ciphertext: string;
    readonly plaintext: string;
  };
}

interface KeySchedule {
  readonly initial_init_secret: string;
  readonly epochs: readonly {
    readonly group_context: string;
    readonly commit_secret: string;
    readonly psk_secret: string;
    readonly exporter_secret: string;
    readonly exporter: {
      readonly label: string;
      readonly context: string;
      readonly length: number;
      readonly secret: string;
    };
  }[];
}

interface Tree {
  readonly tree: string;
  readonly tree_hashes: readonly string[];
  readonly group_id: string;
}

interface PassiveClient {
  readonly key_package: string;
  readonly welcome: string;
  readonly init_priv: string;
  readonly encryption_priv: string;
  readonly signature_priv: string;
  readonly external_psks: readonly { readonly psk_id: string; readonly psk: string }[];
  readonly ratchet_tree: string | null;
  readonly initial_epoch_authenticator: string;
  readonly epochs: readonly {
    readonly proposals: readonly string[];
    readonly commit: string;
    readonly epoch_authenticator: string;
  }[];
}

async function runPassiveClient(each: PassiveClient): Promise<void> {
  const { suite } = await groups;
  const package_ = parseMessage(each.key_package);
  const welcome = parseMessage(each.welcome);
  assert.ok(package_.wireformat === 'mls_key_package' && welcome.wireformat === 'mls_welcome');
  const { keyPackage } = package_;
  const keys = {
    initPrivateKey: fromHex(each.init_priv),
    hpkePrivateKey: fromHex(each.encryption_priv),
    signaturePrivateKey: toPkcs8(each.signature_priv),
  };
  const known: Record<string, Uint8Array> = {};
  for (const { psk_id: id, psk } of each.external_psks) known[toBase64(fromHex(id))] = fromHex(psk);
  const tree =
    each.ratchet_tree === null ? [] : [decodeRatchetTree(fromHex(each.ratchet_tree), 0)?.[0]];
  const secrets = makePskIndex(undefined, known);
  let state: ClientState = await joinGroup(
    welcome.welcome,
    keyPackage,
    keys,
    secrets,
    suite,
    ...tree,
  );
  assert.deepEqual(state.keySchedule.epochAuthenticator, fromHex(each.initial_epoch_authenticator));
  if (tree.length === 0 && each.external_psks.length === 0) {
    const { signaturePublicKey, credential } = keyPackage.leafNode;
    assert.ok(credential.credentialType === 'basic');
    const account = {
      userId: new TextDecoder().decode(credential.identity),
      publicKey: Uint8Array.from(signaturePublicKey),
      privateKey: keys.signaturePrivateKey,
    };
    const ref = Uint8Array.from(await makeKeyPackageRef(keyPackage, suite.hash));
    const own = { ref, initKey: keys.initPrivateKey, leafKey: keys.hpkePrivateKey };
    const joined = await (await groups).join(account, fromHex(each.welcome), own);
    assert.deepEqual(joined.keySchedule, state.keySchedule);
  }
  for (const { proposals, commit, epoch_authenticator: end } of each.epochs) {
    for (const text of [...proposals, commit]) {
      const handshake = parseMessage(text);
      assert.ok('publicMessage' in handshake || 'privateMessage' in handshake);
      const index = makePskIndex(state, known);
      state = (await processMessage(handshake, state, index, acceptAll, suite)).newState;
    }
    assert.deepEqual(state.keySchedule.epochAuthenticator, fromHex(end));
    await checkTree(state.ratchetTree, state.groupContext, suite);
  }
}

function loadVectors<T>(name: string): T[] {
  const folder = process.env['MLS_VECTORS'];
  assert.ok(folder, 'Set MLS_VECTORS to the folder that contains the test vectors.');
  const packed = readFileSync(join(folder, `${name}.json.gz`));
  return JSON.parse(gunzipSync(packed).toString()) as T[];
}

function parseMessage(text: string): MLSMessage {
  const found = decodeMlsMessage(fromHex(text), 0)?.[0];
  assert.ok(found !== undefined);
  return found;
}

function fromHex(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(Buffer.from(text, 'hex'));
}

/** Wraps a 32-byte Ed25519 key in the format that the platform accepts. */
function toPkcs8(key: string): Uint8Array<ArrayBuffer> {
  return fromHex(`302e020100300506032b657004220420${key}`);
}
