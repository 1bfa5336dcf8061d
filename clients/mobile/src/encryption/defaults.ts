/** Whether new groups can be encrypted, and whether they start that way. */
import { useUnlockIfUnused } from '@parley/sdk/internal';
import { useClient, useStore } from '@parley/sdk/react';
import { useServerInfo } from '../account/server-info.ts';
import { useSession } from '../account/session-context.ts';
import { useEncryption } from './use-encryption.ts';

const FEATURE = 'encryptByDefault';

/** Groups can be created offline, so this falls back to the server's last answer. */
export function useEncryptsByDefault(): boolean {
  const stored = useServerInfo()?.features.includes(FEATURE);
  return useStore(useClient().features)?.has(FEATURE) ?? stored === true;
}

/** Whether this device has the account's keys. It takes them over if the account has never used them. */
export function useCanEncrypt(): boolean {
  const { phase } = useEncryption();
  const { e2ee } = useSession();
  useUnlockIfUnused(phase === 'off' ? undefined : e2ee);
  return phase === 'ready';
}
