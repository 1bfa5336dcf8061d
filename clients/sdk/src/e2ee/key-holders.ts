/** Lists and removes the devices that hold the account's keys. */
import type { DeviceId } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import type { AccountKeys } from './account-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import type { Renewals } from './renewals.ts';
import { Vault } from './vault.ts';

/** The entry size for a device that is still waiting for keys: a public key plus the HMAC of a link code. */
const WAITING_ENTRY_BYTES = 64;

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
  await renewals.scheduleAll();
  await account.changeKeys(mode);
  await renewals.run();
}
