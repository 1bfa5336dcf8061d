/**
 * Loads push-decryptor.ts into the service worker. A worker can import only the scripts that it imported while it was
 * installing, so the page requests the decryptor in the worker's URL.
 */
import type { DecryptorScope } from './decryption-state.ts';

interface Policy {
  createScriptURL(path: string): string;
}
interface ImportScope extends DecryptorScope {
  readonly trustedTypes?: { createPolicy(name: 'parley', rules: Policy): Policy };
  importScripts(url: string): void;
}

/** The build replaces this with the script's path. */
const PATH = '__DECRYPTOR__';
const scope = globalThis as unknown as ImportScope;
let url: string | undefined;

export function hasDecryptor(): boolean {
  return new URLSearchParams(location.search).has('decrypt');
}

export function loadDecryptor(): DecryptorScope {
  // The worker cannot share policy.ts with the page, because it must be a single file.
  const rules: Policy = { createScriptURL: () => PATH };
  url ??= (scope.trustedTypes?.createPolicy('parley', rules) ?? rules).createScriptURL(PATH);
  if (scope.describePush === undefined) scope.importScripts(url);
  return scope;
}
