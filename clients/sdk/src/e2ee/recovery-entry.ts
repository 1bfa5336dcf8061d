/**
 * The `recovery` vault entry, which holds the account's secrets for the recovery key. It starts in format 1, which
 * SDKs up to 0.5.0 also stored. Devices do not keep the code, so they write format 2 after a key rotation.
 *
 *   `1` (1) · 0 (4) · nonce, which is also the key's ID (12) · AES-256-GCM
 *   `2` (1) · newest vault key number (4) · ID (12) · number of vault keys (4) · HPKE
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { concatBytes, fromBase64, toBase64 } from '../media/bytes.ts';
import type { ConversationId, UserId } from '../protocol/contract.ts';
import { encodeId } from '../protocol/ids.ts';
import { deriveRecoveryKey } from './codes.ts';
import {
  decodeHandover,
  decryptHandover,
  type DeviceKey,
  encodeJson,
  encryptHandover,
  type Handover,
} from './device-keys.ts';
import { RECOVERY } from './key-upkeep.ts';
import type { Bytes, Suite } from './suite.ts';
import { decryptEntry, encryptEntry, readKeyNumber, type VaultKey } from './vault.ts';

/** The values that a device needs to encrypt for a recovery key. They cannot decrypt anything. */
export interface RecoveryRecipient {
  readonly publicKey: string;
  /** Bound to the ciphertext like a link code. The server does not know it, so it cannot forge secrets. */
  readonly binding: string;
}

/** Concurrent rotations create keys with the same number, so the count is compared too. */
export type KeyCoverage = readonly [newest: number, count: number];

interface RecoveryCode {
  readonly code: string;
  readonly userId: UserId;
}

const HPKE_FORMAT = 2;
const ID_START = 5;
const ID_END = 17;
const HEAD_BYTES = 21;
const MARKER_BYTES = 16;

export async function deriveRecipient(
  { code, userId }: RecoveryCode,
  { hpke, kdf }: Suite,
): Promise<RecoveryRecipient & DeviceKey> {
  const root = deriveRecoveryKey(code, userId);
  const expand = (label: string): Promise<Uint8Array> =>
    kdf.expand(root, new TextEncoder().encode(`parley recovery 2|${label}`), kdf.size);
  const pair = await hpke.deriveKeyPair(await expand('key'));
  return {
    publicKey: toBase64(await hpke.exportPublicKey(pair.publicKey)),
    privateKey: toBase64(await hpke.exportPrivateKey(pair.privateKey)),
    binding: toBase64(await expand('binding')),
  };
}

/** SDKs 0.6.0 and 0.7.0 listed this ID among the encrypted conversations of format 1. It belongs to no conversation. */
export function deriveUsageMarker({ publicKey }: RecoveryRecipient): ConversationId {
  return encodeId('cnv', sha256(fromBase64(publicKey)).subarray(0, MARKER_BYTES));
}

export function encryptWithCode(code: RecoveryCode, handover: Handover): Promise<Bytes> {
  return encryptEntry(RECOVERY, encodeJson(handover), toVaultKey(code));
}

export async function encryptForRecipient(
  { id, userId, publicKey, binding }: RecoveryRecipient & { id: string; userId: UserId },
  handover: Handover,
  suite: Suite,
): Promise<Bytes> {
  const head = new Uint8Array(HEAD_BYTES);
  const [newest, count] = getCoverage(handover.vaultKeys);
  head[0] = HPKE_FORMAT;
  head.set(fromBase64(id), ID_START);
  new DataView(head.buffer).setUint32(1, newest);
  new DataView(head.buffer).setUint32(ID_END, count);
  const identity = { userId, deviceId: RECOVERY, code: binding };
  return concatBytes([
    head,
    await encryptHandover(identity, fromBase64(publicKey), handover, suite),
  ]);
}

/** Returns undefined if the code is wrong or the entry is forged. */
export async function decryptWithCode(
  code: RecoveryCode,
  sealed: Bytes,
  suite: Suite,
): Promise<Handover | undefined> {
  if (sealed[0] !== HPKE_FORMAT) {
    const open = await decryptEntry({ name: RECOVERY, sealed }, [toVaultKey(code)]);
    return open && decodeHandover(open);
  }
  const recipient = await deriveRecipient(code, suite);
  const identity = { userId: code.userId, deviceId: RECOVERY, code: recipient.binding };
  return decryptHandover(identity, recipient, sealed.slice(HEAD_BYTES), suite);
}

export function readRecoveryId(sealed: Bytes): string {
  return toBase64(sealed.subarray(ID_START, ID_END));
}

/** Returns undefined for format 1. */
export function readCoverage(sealed: Bytes): KeyCoverage | undefined {
  if (sealed[0] !== HPKE_FORMAT || sealed.length < HEAD_BYTES) return undefined;
  return [readKeyNumber(sealed), new DataView(sealed.buffer, sealed.byteOffset).getUint32(ID_END)];
}

export function getCoverage(vaultKeys: readonly VaultKey[]): KeyCoverage {
  const newest = vaultKeys[0]?.number ?? 0;
  if (vaultKeys.every(({ renews }) => renews === undefined)) return [newest, vaultKeys.length];
  // Deleted keys count too. Otherwise, a device that still has them would consider the entry incomplete.
  const held = new Set(vaultKeys.map(({ number }) => number));
  return [newest, vaultKeys.length + newest - held.size];
}

function toVaultKey({ code, userId }: RecoveryCode): VaultKey {
  return { number: 0, key: toBase64(deriveRecoveryKey(code, userId)) };
}
