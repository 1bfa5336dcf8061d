/** Checks that an address belongs to a Parley server before the app sends a password to it. */
import { Platform } from 'react-native';

const TIMEOUT_MS = 15_000;
const LOCAL_NETWORK_HINT =
  Platform.OS === 'ios'
    ? ' For a server on your network, allow Local Network access in Settings.'
    : '';

interface Meta {
  readonly features?: unknown;
  readonly signIn?: { readonly passwords?: boolean };
}

/** Returns the server's origin, or rejects with a message for the user. */
export async function findServer(address: string): Promise<string> {
  const text = address.includes('://') ? address.trim() : `https://${address.trim()}`;
  if (!/^https?:\/\/\S+$/i.test(text) || !URL.canParse(text))
    throw new Error('Enter an address such as chat.example.com.');
  const { origin, host, protocol } = new URL(text);
  const response = await fetch(`${origin}/v1/meta`, {
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    const hint =
      protocol === 'http:'
        ? ' Phones may block servers without HTTPS.'
        : ' If the server does not use HTTPS, start the address with http://. If the HTTPS address opens in your browser, ask your admin to check its certificate chain.';
    throw new Error(
      `Could not reach ${origin}. Check the address and your connection.${LOCAL_NETWORK_HINT}${hint}`,
    );
  });
  if (response.status >= 500) throw new Error(`${host} is unavailable. Try again later.`);
  const meta = (await response.json().catch(() => null)) as Meta | null;
  if (!Array.isArray(meta?.features))
    throw new Error(`${host} is not a Parley server. Check the address.`);
  if (meta.signIn?.passwords === false)
    throw new Error(
      'This server requires single sign-on, which this app does not support. Use Parley in your browser.',
    );
  return origin;
}
