/** The definition of a setting: its type, unit, bounds and description (config-table.ts). */
import type { Secret } from '../system/secret.ts';
import { isOrigin, isWebUrl, optional, toOrigin } from './address-forms.ts';

/** No shell expands `~` or removes quotes in a container's settings or in a quoted value. */
const PATH = /^(?![~"']|\w+:\/\/)[^\0]*$/;

interface EntryBase {
  readonly unit: string;
  readonly doc: string;
  /** Whether the setting can be changed without restarting the server. */
  readonly reloadable: boolean;
  /** Rewrites the text, or each item of a list, before it is checked. A live setting has none: other nodes read its stored text. */
  readonly normalize?: (text: string) => string;
}

export interface IntegerEntry extends EntryBase {
  readonly type: 'integer';
  readonly default: number;
  readonly min: number;
  readonly max: number;
}
export interface ChoiceEntry<T extends string> extends EntryBase {
  readonly type: 'choice';
  readonly default: T;
  readonly choices: readonly T[];
}
/** A `path` is resolved against the working directory. A `text` is used as is. */
export interface TextEntry extends EntryBase {
  readonly type: 'text' | 'path';
  readonly default: string;
  readonly pattern: Pick<RegExp, 'test'>;
  /** Completes the advice `use …` in the error message. */
  readonly hint?: string;
}
export interface ListEntry<T extends string = string> extends EntryBase {
  readonly type: 'list';
  readonly default: readonly T[];
  /** Every item must match this pattern. */
  readonly pattern: Pick<RegExp, 'test'>;
  /** Completes the error message `"item" is not …`. */
  readonly expected: string;
}
/**
 * A secret can also be read from the file named by `<NAME>_FILE`. Secrets do not have command-line flags, because flags
 * are visible in `ps`.
 */
export interface SecretEntry extends EntryBase {
  readonly type: 'secret';
  readonly default: '';
  readonly pattern: Pick<RegExp, 'test'>;
  /** Completes the error message `must be …`. */
  readonly expected: string;
  /** If true, line breaks become spaces, so that `parley join` can write the value to a settings file. */
  readonly joinsLines?: boolean;
}
export type ConfigEntry = IntegerEntry | ChoiceEntry<string> | TextEntry | ListEntry | SecretEntry;

/** The type of a setting's loaded value. */
export type ValueOf<E extends ConfigEntry> = E extends SecretEntry ? Secret : E['default'];

interface Bounds {
  readonly min: number;
  readonly max: number;
}

export function integer(value: number, unit: string, bounds: Bounds, doc: string): IntegerEntry {
  const { min, max } = bounds;
  return { type: 'integer', default: value, unit, min, max, doc, reloadable: false };
}

export function choice<const T extends string>(
  choices: readonly [T, ...T[]],
  doc: string,
): ChoiceEntry<NoInfer<T>> {
  return { type: 'choice', default: choices[0], unit: '', choices, doc, reloadable: false };
}

export function text(
  value: string,
  pattern: TextEntry['pattern'],
  unit: string,
  doc: string,
): TextEntry {
  return { type: 'text', default: value, unit, pattern, doc, reloadable: false };
}

export function address(
  fields: Pick<TextEntry, 'pattern' | 'unit' | 'doc' | 'normalize'> & { readonly hint: string },
  value = '',
): TextEntry {
  return { type: 'text', default: value, reloadable: false, ...fields };
}

/** The URL cannot have a path, because pages, scripts and the API are served from the root of the host. */
export function siteUrl(doc: string, value = ''): TextEntry {
  const hint = `the form ${value || 'https://chat.example.org'}`;
  const pattern = value === '' ? optional(isOrigin) : { test: isOrigin };
  return address({ pattern, normalize: toOrigin, unit: 'URL without a path', hint, doc }, value);
}

export function pageUrl(doc: string): TextEntry {
  const hint = 'the form https://example.org/page';
  return address({ pattern: optional(isWebUrl), unit: 'HTTP or HTTPS URL', hint, doc });
}

export function path(value: string, doc: string): TextEntry {
  return { type: 'path', default: value, unit: 'path', pattern: PATH, doc, reloadable: false };
}

type Fields<E> = Omit<E, 'type' | 'default' | 'reloadable'>;

/** The pattern must accept only values of `T`. */
export function list<T extends string = string>(
  fields: Fields<ListEntry> & { readonly default?: readonly NoInfer<T>[] },
): ListEntry<T> {
  return { type: 'list', default: [], reloadable: false, ...fields };
}

export function secret(fields: Fields<SecretEntry>): SecretEntry {
  return { type: 'secret', default: '', reloadable: false, ...fields };
}

export const PORT: Bounds = { min: 0, max: 65_535 };

/** Marks a setting as reloadable at runtime (server/live/). */
export function reloadable<E extends ConfigEntry>(entry: E): E & { readonly reloadable: true } {
  return { ...entry, reloadable: true };
}
