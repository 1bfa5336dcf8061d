/** Checks that an address belongs to a Parley server before the app sends a password to it. */
import { parsePolicy, type SignupPolicy } from '@parley/sdk/internal';
import { Platform } from 'react-native';
import { strings } from '../i18n/strings.ts';

const TIMEOUT_MS = 15_000;
const LOCAL_NETWORK_HINT = Platform.OS === 'ios' ? ` ${strings.localNetworkHint}` : '';

export interface ServerInfo {
  readonly url: string;
  readonly features: readonly string[];
  readonly policy: SignupPolicy;
  /** The workspace's name. Any server can claim any name, so show the host too. */
  readonly name?: string | undefined;
  readonly isTeam: boolean;
  readonly termsUrl?: string | undefined;
  readonly privacyUrl?: string | undefined;
}

/** Rejects with a message for the user. */
export async function fetchServer(url: string): Promise<ServerInfo> {
  const { host, protocol } = new URL(url);
  const get = (path: string): Promise<Response> =>
    fetch(url + path, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
      const hint = protocol === 'http:' ? strings.httpHint : strings.httpsHint;
      throw new Error(`${strings.unreachable(url)}${LOCAL_NETWORK_HINT} ${hint}`);
    });
  const [response, workspace] = await Promise.all([get('/v1/meta'), get('/v1/workspace')]);
  if (response.status >= 500) throw new Error(strings.serverUnavailable(host));
  const meta = await readJson(response);
  const { features } = meta;
  if (!Array.isArray(features)) throw new Error(strings.notParley(host));
  const { name, isTeam = false, termsUrl, privacyUrl } = await readJson(workspace);
  return { url, features, policy: parsePolicy(meta), name, isTeam, termsUrl, privacyUrl };
}

async function readJson(response: Response): Promise<Partial<ServerInfo>> {
  return ((await response.json().catch(() => null)) as Partial<ServerInfo> | null) ?? {};
}
