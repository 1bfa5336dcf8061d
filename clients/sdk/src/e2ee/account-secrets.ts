/** Generates an account's key and its vault keys. */
import { toBase64 } from '../media/bytes.ts';
import type { Secrets } from './device-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import type { Groups } from './group.ts';
import { randomBytes } from './suite.ts';

const KEY_BYTES = 32;

/** `number` is the number of the first vault key. */
export async function createSecrets(
  { client, groups }: { readonly client: E2eeClient; readonly groups: Groups },
  number: number,
): Promise<Secrets> {
  const { publicKey, privateKey } = await groups.createAccount(client.me());
  return {
    publicKey: toBase64(publicKey),
    privateKey: toBase64(privateKey),
    vaultKeys: [{ number, key: toBase64(randomBytes(KEY_BYTES)) }],
  };
}

export function addVaultKey(secrets: Secrets): Secrets {
  const number = (secrets.vaultKeys[0]?.number ?? 0) + 1;
  const key = { number, key: toBase64(randomBytes(KEY_BYTES)) };
  return { ...secrets, vaultKeys: [key, ...secrets.vaultKeys] };
}
