/** Lists and removes the devices that hold the account's keys. */
import { fromBase64 } from '../media/bytes.ts';
import type { DeviceId } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import type { AccountKeys } from './account-keys.ts';
import { verifySignedEntry } from './device-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { WAITING_ENTRY_BYTES } from './key-upkeep.ts';
import type { Renewals } from './renewals.ts';
import type { Suite } from './suite.ts';
import { Vault } from './vault.ts';

/** Does not check signatures, so that a locked device can also list the key holders. False positives are harmless here. */
export async function listKeyHolders(
  client: E2eeClient,
  account: AccountKeys,
): Promise<readonly DeviceId[]> {
  const vault = new Vault((...args) => client.call(...args));
  const [devices, keys] = await Promise.all([vault.list('device/'), vault.list('keys/')]);
  const linked = devices.filter(({ sealed }) => sealed.length !== WAITING_ENTRY_BYTES);
  const ids = [...linked, ...keys].map(({ name }) => name.slice(name.indexOf('/') + 1));
  const { recipients, revoked } = account;
  return [...new Set([...ids, ...recipients])].filter((id) => !revoked.includes(id));
}

/** Lists the devices whose entries the published account key has signed. This also works on a locked device. */
export async function listCurrentKeyHolders(
  client: E2eeClient,
  account: AccountKeys,
  suite: Suite,
): Promise<readonly DeviceId[]> {
  const userId = client.me();
  const own = (await account.fetchPublished([])).get(userId);
  if (own === undefined) return [];
  const signer = { publicKey: fromBase64(own.accountKey) };
  const holders: DeviceId[] = [];
  for (const { name, sealed } of await new Vault((...args) => client.call(...args)).list(
    'device/',
  )) {
    const deviceId = name.slice('device/'.length);
    if (sealed.length === WAITING_ENTRY_BYTES || account.revoked.includes(deviceId)) continue;
    if (await verifySignedEntry({ userId, deviceId }, sealed, signer, suite))
      holders.push(deviceId);
  }
  return holders;
}

/** A device that signs out and in again keeps its ID, so its former entry would present it as linked. */
export async function deleteFormerEntry(client: E2eeClient): Promise<void> {
  const vault = new Vault((...args) => client.call(...args));
  const name = `device/${client.deviceId()}`;
  const entry = (await vault.read(name)).get(name);
  if (entry !== undefined && entry.sealed.length > WAITING_ENTRY_BYTES)
    await vault.put(name, undefined, entry.version);
}

/** Revokes the other key holders locally first, so that they do not receive new keys even if the server fails to remove them. */
export async function removeOtherKeyHolders(
  client: E2eeClient,
  account: AccountKeys,
): Promise<void> {
  const others = (await listKeyHolders(client, account)).filter((id) => id !== client.deviceId());
  await account.revoke(others);
  for (const deviceId of others)
    await client.call('Devices.Remove', { deviceId }).catch((error: unknown) => {
      if (getReason(error) !== 'DEVICE_UNKNOWN') throw error;
    });
}

/** Creates a new vault key, then makes a new commit in every encrypted conversation. */
export async function rotateKeys(
  { account, renewals }: { readonly account: AccountKeys; readonly renewals: Renewals },
  mode: 'always' | 'alone',
): Promise<void> {
  await renewals.scheduleAround(() => account.changeKeys(mode));
  await renewals.run();
}
