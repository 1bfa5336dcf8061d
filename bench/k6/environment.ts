/** Declares the k6 globals that are missing from @types/k6, and reads the scripts' settings. */

interface RandomIds {
  randomUUID(): string;
}

declare global {
  var crypto: RandomIds;
}

/** Reads a setting passed to k6 as `-e NAME=value`. */
export function setting(name: string, fallback: string): string {
  const value: string | undefined = __ENV[name];
  return value === undefined || value === '' ? fallback : value;
}

export function count(name: string, fallback: number): number {
  const value = Number(setting(name, String(fallback)));
  if (!Number.isInteger(value) || value < 1)
    throw new TypeError(`${name} must be a number of at least 1`);
  return value;
}

export const URL_BASE: string = setting('URL', 'http://127.0.0.1:8080');
export const SECONDS: number = count('SECONDS', 10);
/** The padding that follows the send timestamp in every message. */
export const FILLING: string = '.'.repeat(count('BYTES', 1024));
