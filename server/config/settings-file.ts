/**
 * A settings file stored next to the data directory (for example, `data.env` next to `data`). It has one NAME='value'
 * per line, a format that systemd and shells can also read. It is written by `parley join`.
 */
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { getErrorCode, ParleyError } from '../../core/errors.ts';
import { decodeText } from '../../services/history/file-text.ts';

export function getSettingsPath(dataDir: string): string {
  return `${dataDir}.env`;
}

/** Returns an empty object if the file does not exist. */
export function readSettingsFile(dataDir: string): Readonly<Record<string, string | undefined>> {
  const file = getSettingsPath(dataDir);
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (cause) {
    const code = getErrorCode(cause) ?? String(cause);
    if (code === 'ENOENT' || code === 'ENOTDIR') return {};
    throw new ParleyError(
      'BAD_FIELD',
      `the settings in ${file} cannot be read (${code}): check its owner`,
      {},
      { cause },
    );
  }
  // NUL characters mean that the file is UTF-16 without a byte order mark. Fail here, because silently ignoring its
  // settings could expose a server that is meant to be private.
  if (text.includes('\0'))
    throw new ParleyError(
      'BAD_FIELD',
      `the settings in ${file} cannot be read, because the file contains NUL characters: save it as UTF-8`,
    );
  return parseEnv(text);
}

export function formatSettings(settings: Readonly<Record<string, string>>): string {
  return Object.entries(settings)
    .map(([name, value]) => `${name}=${quoteValue(name, value)}\n`)
    .join('');
}

function quoteValue(name: string, value: string): string {
  const mark = [`'`, `"`].find((one) => !value.includes(one));
  if (mark !== undefined && !/[\r\n]/.test(value)) return `${mark}${value}${mark}`;
  throw new ParleyError(
    'BAD_FIELD',
    `${name} contains quotes or line breaks that cannot be stored in a settings file`,
  );
}
