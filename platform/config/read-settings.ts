/** Reads a settings file. The Debian launcher bundles this file, so it does not import the settings table. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../../core/decode-text.ts';
import { getErrorCode, ParleyError, wrapError } from '../../core/errors.ts';
import { parseSettings, type ParsedSettings } from './settings-syntax.ts';

/** A missing file is empty. Throws BAD_FIELD if the file cannot be read or has unclear lines. */
export function readSettings(file: string, known: readonly string[]): ParsedSettings {
  const parsed = parseSettings(decodeText(readBytes(file), file), known);
  if (parsed.problems.length === 0) return parsed;
  const problems = parsed.problems.map((problem) => `\n- ${file}, ${problem}`);
  throw new ParleyError('BAD_FIELD', `invalid configuration:${problems.join('')}`);
}

export function toVariables({ assignments }: ParsedSettings): Record<string, string> {
  return Object.fromEntries(assignments.map(({ name, value }) => [name, value]));
}

function readBytes(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (cause) {
    const code = getErrorCode(cause) ?? String(cause);
    if (code === 'ENOENT' || code === 'ENOTDIR') return new Uint8Array();
    throw wrapError(
      'BAD_FIELD',
      `the settings in ${file} cannot be read (${code}): check its owner and mode`,
      cause,
    );
  }
}
