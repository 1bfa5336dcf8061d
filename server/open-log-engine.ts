/** The engine that PARLEY_LOG_URL names. A driver and its library are loaded by those who use it. */
import type { LogEngine } from '../storage-engine/log-engines/contract.ts';
import { misconfigured } from '../storage-engine/log-engines/engine-errors.ts';

export function isLogUrl(url: string): boolean {
  return /^(postgres(ql)?|kafkas?):\/\//.test(url);
}

/** The URL without user, password and options: for logs and for people. */
export function shownLogUrl(url: string): string {
  return url.replace(/\/\/.*@/s, '//').replace(/\?.*/s, '');
}

/** Connects to nothing yet: `open` does. Refuses BAD_FIELD, without a word of what the URL holds. */
export async function openLogEngine(url: string): Promise<LogEngine> {
  throw misconfigured(`there is no driver for ${shownLogUrl(url)}`);
}
