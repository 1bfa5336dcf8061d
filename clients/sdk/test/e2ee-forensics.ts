/**
 * Decrypts as much as possible from a copy of a device's storage and everything that the server ever stored. It does
 * not run the device's logic, so it ignores floors, superseded entries and every other rule that a device follows.
 */
import { formatPosition } from '../src/e2ee/commit-chain.ts';
import { decryptHandover, type DeviceKey } from '../src/e2ee/device-keys.ts';
import { type Account, type Group, Groups } from '../src/e2ee/group.ts';
import type { OwnCommitSecrets } from '../src/e2ee/group-commit.ts';
import { MessageCipher } from '../src/e2ee/message-cipher.ts';
import { decodePackage, type OwnPackage, type StoredPackage } from '../src/e2ee/own-packages.ts';
import type { Bytes } from '../src/e2ee/suite.ts';
import { SENT_KEYS } from '../src/e2ee/sent-keys.ts';
import { decryptEntry, type VaultKey } from '../src/e2ee/vault.ts';
import { fromBase64, toBase64 } from '../src/media/bytes.ts';
import type { Body, ConversationId, UserId } from '../src/protocol/contract.ts';
import type { E2eeServer, RecordedEntry, RecordedRow } from './e2ee-server.ts';

/** An `E2eeDevice` has this shape. */
export interface DeviceCopy {
  readonly storage: ReadonlyMap<unknown, { readonly value: unknown }>;
  readonly parts: { readonly user: UserId; readonly server: Pick<E2eeServer, 'recorded'> };
}

const X25519_BYTES = 32;

/** Finds key material by its shape, wherever it is stored. */
class Findings {
  readonly keyPairs = new Map<string, DeviceKey>();
  readonly codes = new Set<string>(['']);
  readonly vaultKeys = new Map<string, VaultKey>();
  readonly packages = new Map<string, OwnPackage>();
  readonly seeds = new Map<string, OwnCommitSecrets>();
  readonly states = new Set<string>();
  readonly secrets = new Set<string>();

  get size(): number {
    return this.keyPairs.size + this.vaultKeys.size;
  }

  search(value: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    for (const each of Object.values(value)) this.search(each);
    if (Array.isArray(value)) {
      const shape = value.map((each) => typeof each).join();
      if (shape === 'number,string,number' && value[1] !== '') this.secrets.add(value[1] as string);
      if (shape === 'string,string,string,number')
        this.packages.set(value[0] as string, decodePackage(value as unknown as StoredPackage));
      return;
    }
    const { privateKey, code, key, seed, joinerSecret, group } = value as Record<string, string>;
    if (privateKey) this.keyPairs.set(privateKey, value as DeviceKey);
    if (code) this.codes.add(code);
    if (key && 'number' in value) this.vaultKeys.set(key, value as VaultKey);
    if (seed && joinerSecret)
      this.seeds.set(seed, { seed: fromBase64(seed), joinerSecret: fromBase64(joinerSecret) });
    if (group) this.states.add(group);
  }
}

/** Returns the content of every row of the conversation that the copy opens, by sequence. */
export async function decryptRecording(
  device: DeviceCopy,
  id: ConversationId,
): Promise<Map<number, Body>> {
  const groups = await Groups.open();
  const found = new Findings();
  for (const { value } of device.storage.values()) found.search(value);
  await openVault(device, found, groups);
  const rows = device.parts.server.recorded.rows.filter((row) => row.id === id);
  const accounts = [...found.keyPairs.values()].map(({ publicKey, privateKey }) => ({
    userId: device.parts.user,
    publicKey: fromBase64(publicKey),
    privateKey: fromBase64(privateKey),
  }));
  const states = await deriveStates(rows, found, { groups, accounts });
  for (const state of states) found.secrets.add(toBase64(await groups.exportSecret(state)));
  // An attacker has no need to verify the sender.
  const cipher = new MessageCipher({ ...groups.suite.signature, verify: async () => true });
  const opened = new Map<number, Body>();
  for (const { sequence, content, senderUserId = '', clientMessageId = '' } of rows) {
    const { kind, mlsEpoch: commit = 0, ciphertext = '' } = content?.sealed ?? {};
    if (kind !== 'app') continue;
    const envelope = { conversationId: id, commit, senderUserId, clientMessageId };
    const body = await findFirst(found.secrets, (secret) => {
      const keys = { secret: fromBase64(secret), accountKey: new Uint8Array() };
      return cipher.open(fromBase64(ciphertext), envelope, keys);
    });
    if (body !== undefined) opened.set(sequence, body);
  }
  return opened;
}

/** Turns the copies in a `sent-keys` entry into `keys/…` entries. */
function splitSentKeys(entry: RecordedEntry): RecordedEntry[] {
  if (entry.name !== SENT_KEYS) return [entry];
  const copies = JSON.parse(atob(entry.sealed)) as Record<string, string>;
  return Object.entries(copies).map(([id, sealed]) => ({ ...entry, name: `keys/${id}`, sealed }));
}

/** Tries every key on every version of every entry, until no new key turns up. */
async function openVault(device: DeviceCopy, found: Findings, { suite }: Groups): Promise<void> {
  const { server, user } = device.parts;
  const closed = new Set(
    server.recorded.entries.filter((entry) => entry.user === user).flatMap(splitSentKeys),
  );
  for (let size = -1; size < found.size;) {
    size = found.size;
    for (const entry of closed) {
      const sealed = fromBase64(entry.sealed);
      const open = entry.name.startsWith('keys/')
        ? await openHandover(user, entry.name.slice('keys/'.length), sealed)
        : await decryptEntry({ name: entry.name, sealed }, [...found.vaultKeys.values()]).then(
            (bytes): unknown => bytes && JSON.parse(new TextDecoder().decode(bytes)),
          );
      if (open !== undefined) closed.delete(entry);
      found.search(open);
    }
  }

  function openHandover(userId: UserId, deviceId: string, sealed: Bytes): Promise<unknown> {
    const keys = [...found.keyPairs.values()].filter(
      ({ privateKey }) => fromBase64(privateKey).length === X25519_BYTES,
    );
    return findFirst(found.codes, (code) =>
      findFirst(keys, (key) => decryptHandover({ userId, deviceId, code }, key, sealed, suite)),
    );
  }
}

/** Applies each commit to every known state, key package and seed. */
async function deriveStates(
  rows: readonly RecordedRow[],
  found: Findings,
  { groups, accounts }: { readonly groups: Groups; readonly accounts: readonly Account[] },
): Promise<Group[]> {
  const states = [...found.states].map((state) => groups.decode(fromBase64(state)));
  const seeds = [...found.seeds.values()];
  const packages = [...found.packages.values()];
  for (const { id, content } of rows) {
    const { kind, ciphertext = '', welcome = ciphertext, mlsEpoch = 0 } = content?.sealed ?? {};
    if (kind !== 'commit') continue;
    const [commit, invitation] = [fromBase64(ciphertext), fromBase64(welcome)];
    const place = formatPosition(id, mlsEpoch);
    const own = states.filter((state) =>
      new TextDecoder().decode(state.groupContext.groupId).startsWith(id),
    );
    const next =
      (await findFirst(own, (state) => groups.follow(state, commit, place))) ??
      (await findFirst(own, (state) =>
        findFirst(seeds, (seed) => groups.replay(state, commit, seed)),
      )) ??
      (await findFirst(accounts, async (account) => {
        const keys = groups.invitation(invitation, packages);
        if (keys !== undefined) return groups.join(account, invitation, keys, place);
        return findFirst(seeds, (seed) => groups.joinOwn(account, invitation, seed, place));
      }));
    if (next !== undefined) states.push(next);
  }
  return states;
}

async function findFirst<T, R>(
  candidates: Iterable<T>,
  attempt: (candidate: T) => Promise<R | undefined>,
): Promise<R | undefined> {
  for (const candidate of candidates) {
    const result = await attempt(candidate).catch(() => undefined);
    if (result !== undefined) return result;
  }
  return undefined;
}
