/** Checks that an address belongs to a Parley server before the app sends a password to it. */
import { Platform } from 'react-native';
import { strings } from '../i18n/strings.ts';

const TIMEOUT_MS = 15_000;
const LOCAL_NETWORK_HINT = Platform.OS === 'ios' ? ` ${strings.localNetworkHint}` : '';

interface Meta {
  readonly features?: unknown;
  readonly signIn?: { readonly passwords?: boolean };
}

/** Returns the server's origin, or rejects with a message for the user. */
export async function findServer(address: string): Promise<string> {
  const text = address.includes('://') ? address.trim() : `https://${address.trim()}`;
  if (!/^https?:\/\/\S+$/i.test(text) || !URL.canParse(text)) throw new Error(strings.badAddress);
  const { origin, host, protocol } = new URL(text);
  const response = await fetch(`${origin}/v1/meta`, {
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    const hint = protocol === 'http:' ? strings.httpHint : strings.httpsHint;
    throw new Error(`${strings.unreachable(origin)}${LOCAL_NETWORK_HINT} ${hint}`);
  });
  if (response.status >= 500) throw new Error(strings.serverUnavailable(host));
  const meta = (await response.json().catch(() => null)) as Meta | null;
  if (!Array.isArray(meta?.features)) throw new Error(strings.notParley(host));
  if (meta.signIn?.passwords === false) throw new Error(strings.ssoRequired);
  return origin;
}
