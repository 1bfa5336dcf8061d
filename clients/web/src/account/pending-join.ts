/**
 * Remembers the group that the sign-up form showed, so that the user joins it without a second prompt. Session storage
 * survives the redirect to an SSO provider.
 */
import { tabPreferences } from '@parley/react/internal/ui/preferences.ts';

const KEY = 'parley.pending-join';

export function savePendingJoin(code: string): void {
  tabPreferences.set(KEY, code);
}

export function takePendingJoin(): string | undefined {
  const code = tabPreferences.get(KEY);
  tabPreferences.set(KEY, null);
  return code ?? undefined;
}
