/** Whether the server encrypts new groups by default. The answer is stored, because groups can be created offline. */
import type { Client } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { preferences } from '@parley/react/internal/ui/preferences.ts';

const FEATURE = 'encryptByDefault';
const KEY = 'parley.encryptByDefault';

/** Call this before the client starts. */
export function storeEncryptionDefault({ features }: Client): void {
  features.subscribe(() => {
    const isOn = features.get()?.has(FEATURE);
    if (isOn !== undefined) preferences.set(KEY, isOn ? 'on' : null);
  });
}

export function useEncryptionDefault(): boolean {
  return useStore(useClient().features)?.has(FEATURE) ?? readEncryptionDefault();
}

/** Returns the stored answer. It needs no client, so it also works in the admin console. */
export function readEncryptionDefault(): boolean {
  return preferences.get(KEY) === 'on';
}
