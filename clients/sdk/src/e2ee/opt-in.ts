/** Handles opt-in encryption, and the cleanup for users who never opt in. */
import { ClientError } from '../protocol/errors.ts';
import { type AccountKeys, lockedError } from './account-keys.ts';
import { parseCode } from './codes.ts';
import type { ConversationKeys } from './conversation-keys.ts';
import { verifyPendingEntry } from './device-keys.ts';
import type { E2eeClient, EncryptionState } from './e2ee-interface.ts';
import type { EncryptedSet } from './encrypted-set.ts';
import { WAITING_ENTRY_BYTES } from './key-upkeep.ts';
import { listEncrypted } from './renewals.ts';
import { listSignedInDevices } from './signed-in-devices.ts';
import type { Suite } from './suite.ts';
import { Vault } from './vault.ts';

const DEVICE_PREFIX = 'device/';

interface EnableOptions {
  readonly client: E2eeClient;
  readonly account: AccountKeys;
  readonly keys: ConversationKeys;
}

export async function enableEncryption({ client, account, keys }: EnableOptions): Promise<void> {
  // Fail instead of waiting for a connection. Otherwise, messages written in the meantime would be sent first, in
  // plaintext.
  if (!client.isReady())
    throw new ClientError('BACKEND_UNAVAILABLE', 'encryption cannot be turned on while offline');
  await account.ensureChecked();
  await account.beginUse();
  if (account.account === undefined) throw lockedError();
  // An empty direct conversation does not exist on the server yet. Its first commit creates it as an encrypted
  // conversation.
  if (await keys.begin()) return;
  await keys.requestEncryption();
  if (!(await keys.begin()))
    throw new ClientError('ENCRYPTION_MISMATCH', 'the server did not turn on encryption');
}

export async function listWaitingDevices(
  client: E2eeClient,
  suite: Suite,
  typed: string | undefined,
): Promise<string[]> {
  const code = typed === undefined ? undefined : parseCode(typed);
  const vault = new Vault((...args) => client.call(...args));
  const waiting: string[] = [];
  for (const { name, sealed } of await vault.list(DEVICE_PREFIX)) {
    const device = { userId: client.me(), deviceId: name.slice(DEVICE_PREFIX.length) };
    if (sealed.length !== WAITING_ENTRY_BYTES) continue;
    if (code === undefined || (await verifyPendingEntry({ ...device, code }, sealed, suite)))
      waiting.push(device.deviceId);
  }
  return waiting;
}

/**
 * Returns true if the account's keys have never been used and there is no other signed-in device that could share them.
 * In that case, a locked device silently replaces the keys, because otherwise the user would be unable to read their
 * first encrypted conversation.
 */
export async function areKeysAbandoned(
  client: E2eeClient,
  { phase, hasRecovery }: EncryptionState,
  encrypted: Pick<EncryptedSet, 'recent' | 'share'>,
): Promise<boolean> {
  if (phase !== 'locked' || hasRecovery) return false;
  const devices = await listSignedInDevices(client);
  const isOnlyDevice = devices.length > 0 && devices.every((id) => id === client.deviceId());
  if (!isOnlyDevice || client.hasStorageFailed?.()) return false;
  // Also check the account's own records, because the server's list may be incomplete.
  await encrypted.share();
  if (encrypted.recent.length > 0) return false;
  return (await listEncrypted(client)).length === 0;
}
