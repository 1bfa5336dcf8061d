/**
 * The secrets shared by an account's devices, and the logic for transferring them between devices. The secrets are
 * encrypted to the receiving device's key, which is authenticated either by a code shown on that device or by the
 * account's signature.
 */
import { fromBase64, concatBytes, toBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import { registerSigningKeys } from './curve-keys.ts';
import type { Account } from './group.ts';
import { type Bytes, toUnshared, type Suite } from './suite.ts';
import type { VaultKey } from './vault.ts';

export interface Secrets {
  /** Both keys are Base64-encoded. */
  readonly publicKey: string;
  readonly privateKey: string;
  /** Sorted newest first. */
  readonly vaultKeys: readonly VaultKey[];
}

/** Data that is bundled with the secrets so that the server cannot modify or withhold it. Older SDKs do not send it. */
export interface Handover extends Secrets {
  /** The IDs of removed devices, which must never be given keys again. */
  readonly revoked?: readonly string[];
  /** The IDs of encrypted conversations. */
  readonly encrypted?: readonly string[];
  /** The IDs of former recovery keys. */
  readonly retiredRecovery?: readonly string[];
}

export interface DeviceKey {
  /** Both keys are X25519, Base64-encoded. */
  readonly publicKey: string;
  readonly privateKey: string;
}

export interface DeviceIdentity {
  readonly userId: UserId;
  readonly deviceId: string;
  /** The code that the device displays while it waits for approval. The server never sees this code. */
  readonly code?: string;
}

type LinkIdentity = DeviceIdentity & { readonly code: string };

const KEY_BYTES = 32;

export async function createDeviceKey({ hpke }: Suite): Promise<DeviceKey> {
  const { publicKey, privateKey } = await hpke.generateKeyPair();
  return {
    publicKey: toBase64(await hpke.exportPublicKey(publicKey)),
    privateKey: toBase64(await hpke.exportPrivateKey(privateKey)),
  };
}

export function toAccount(userId: UserId, secrets: Secrets): Account {
  const [publicKey, privateKey] = [fromBase64(secrets.publicKey), fromBase64(secrets.privateKey)];
  registerSigningKeys(privateKey, publicKey);
  return { userId, publicKey, privateKey };
}

export async function encryptHandover(
  name: DeviceIdentity,
  deviceKey: Bytes,
  secrets: Handover,
  { hpke }: Suite,
): Promise<Bytes> {
  const key = await hpke.importPublicKey(deviceKey);
  const { enc, ct } = await hpke.seal(key, encodeJson(secrets), buildLabel('keys', name));
  return concatBytes([enc, ct]);
}

/** Returns undefined if the data was encrypted for another key, or by a sender who did not have the code. */
export async function decryptHandover(
  name: DeviceIdentity,
  { privateKey }: DeviceKey,
  sealed: Bytes,
  { hpke }: Suite,
): Promise<Handover | undefined> {
  const key = await hpke.importPrivateKey(fromBase64(privateKey));
  const kem = sealed.subarray(0, KEY_BYTES);
  const open = hpke.open(key, kem, sealed.subarray(KEY_BYTES), buildLabel('keys', name));
  return open.then(decodeHandover).catch(() => undefined);
}

/**
 * Builds the entry for a device that is waiting for approval. Anyone who has the device's code can verify that the key
 * in the entry belongs to that device.
 */
export async function buildPendingEntry(
  name: LinkIdentity,
  { publicKey }: DeviceKey,
  { hash }: Suite,
): Promise<Bytes> {
  const key = fromBase64(publicKey);
  return concatBytes([
    key,
    toUnshared(await hash.mac(encodeLinkCode(name), concatBytes([buildLabel('link', name), key]))),
  ]);
}

export function verifyPendingEntry(
  name: LinkIdentity,
  entry: Bytes,
  { hash }: Suite,
): Promise<boolean> {
  const shown = concatBytes([buildLabel('link', name), readDeviceKey(entry)]);
  return hash.verifyMac(encodeLinkCode(name), entry.subarray(KEY_BYTES), shown);
}

/** Builds a device's entry: its key and, once the device is approved, the account's signature. */
export async function buildSignedEntry(
  name: DeviceIdentity,
  { publicKey }: DeviceKey,
  { privateKey }: Account,
  { signature }: Suite,
): Promise<Bytes> {
  const key = fromBase64(publicKey);
  const signed = await signature.sign(privateKey, concatBytes([buildLabel('device', name), key]));
  return concatBytes([key, signed]);
}

/** Returns the device ID in the name of a `device/…` or `keys/…` entry. */
export function parseDeviceId({ name }: { readonly name: string }): string {
  return name.slice(name.indexOf('/') + 1);
}

export function readDeviceKey(entry: Bytes): Bytes {
  return entry.slice(0, KEY_BYTES);
}

/**
 * Checks that the entry was written by a device that holds the account's keys. This prevents the server from adding a
 * device of its own.
 */
export function verifySignedEntry(
  name: DeviceIdentity,
  entry: Bytes,
  { publicKey }: Pick<Account, 'publicKey'>,
  { signature }: Suite,
): Promise<boolean> {
  const signed = concatBytes([buildLabel('device', name), readDeviceKey(entry)]);
  return signature.verify(publicKey, signed, entry.subarray(KEY_BYTES));
}

export function encodeJson(value: unknown): Bytes {
  return new TextEncoder().encode(JSON.stringify(value));
}

export function decodeHandover(open: Uint8Array): Handover {
  return JSON.parse(new TextDecoder().decode(toUnshared(open))) as Handover;
}

/** Returns the union of both key lists, newest first. A removed device may have a scheduled key, so a rotation wins a tie. */
export function mergeKeys(a: readonly VaultKey[], b: readonly VaultKey[]): VaultKey[] {
  const more = b.filter(({ key }) => a.every((each) => each.key !== key));
  const rank = ({ number, renews }: VaultKey): number => 2 * number + (renews ? 0 : 1);
  return [...a, ...more].sort((x, y) => rank(y) - rank(x) || (x.key < y.key ? -1 : 1));
}

function buildLabel(kind: string, { userId, deviceId, code = '' }: DeviceIdentity): Bytes {
  return new TextEncoder().encode(`parley ${kind} 1|${userId}|${deviceId}|${code}`);
}

function encodeLinkCode({ code }: LinkIdentity): Bytes {
  return new TextEncoder().encode(code);
}
