/** Turns a catalog of ICU messages into strings and functions. docs/contribute/translating.md describes the format. */
import { IntlMessageFormat } from 'intl-messageformat';
import { RIGHT_TO_LEFT } from '../text/right-to-left.ts';
import { getDirection } from './languages.ts';

interface Grammar {
  readonly you?: string;
  readonly grammar?: Partial<Record<'comma' | 'and' | 'youObject' | 'youIndirect', string>>;
}

/** A message that a build has parsed, so that the page needs no parser. */
interface ParsedMessage {
  readonly $parsed: ReturnType<IntlMessageFormat['getAst']>;
}

/** The parameters in which callers pass `strings.you` for the reader. */
const PERSON = /\b(?:by|who)\b/;

/** Splits a key such as `added(by, who: list)` into its name and its parameters. */
export function parseKey(key: string): [string, ...[name: string, type: string][]] {
  const [name = '', list] = key.split(/[()]/);
  const parameters = (list?.split(', ') ?? []).map((text): [string, string] => {
    const [parameter = '', type = 'text'] = text.split(': ');
    return [parameter, type];
  });
  return [name, ...parameters];
}

/** Fills the gaps of a catalog with English. Each sentence names the reader in its own language. */
export function compileWithEnglish(language: string, catalog: object, english: object): object {
  const { you, grammar }: Grammar = catalog;
  const canNameReader = !('you' in english) || (you && grammar?.youObject && grammar.youIndirect);
  const usable = Object.entries(catalog).filter(([key]) => canNameReader || !PERSON.test(key));
  const own = compileCatalog(language, Object.fromEntries(usable));
  return mergeStrings(compileCatalog('en', english, you), own) as object;
}

/**
 * A message is parsed at its first use. Empty messages, which translation tools can write, count as missing.
 * `reader` is the word that callers pass for the reader, if it comes from another catalog.
 */
export function compileCatalog(language: string, catalog: object, reader?: string): object {
  const compile = (key: string, value: unknown): [string, unknown] => {
    if (!value) return [parseKey(key)[0], undefined];
    if (Array.isArray(value)) return [key, value.map((item) => compile('', item)[1])];
    if (typeof value !== 'string' && !isParsed(value))
      return [key, Object.fromEntries(Object.entries(value).map((entry) => compile(...entry)))];
    if (typeof value === 'string' && isPlain(key, value)) return [key, value];
    const [name, ...parameters] = parseKey(key);
    let message: IntlMessageFormat | undefined;
    const format = (...args: unknown[]): unknown => {
      message ??= createFormat(isParsed(value) ? value.$parsed : value, language);
      const translate = (item: unknown): unknown =>
        Array.isArray(item)
          ? item.map(translate)
          : reader && item === reader
            ? (catalog as Grammar).you
            : item;
      const values = parameters.flatMap(([parameter, type], i) =>
        Object.entries(
          deriveValues(
            PERSON.test(parameter) ? translate(args[i]) : args[i],
            type,
            language,
            catalog,
          ),
        ).map(([suffix, derived]) => [parameter + suffix, derived] as const),
      );
      return message.format(Object.fromEntries(values));
    };
    return [name, parameters.length > 0 ? format : format()];
  };
  return compile('', catalog)[1] as object;
}

/** Returns a catalog that `compileCatalog` can use without the ICU parser. */
export function parseCatalog(value: unknown, key = ''): unknown {
  if (Array.isArray(value)) return value.map((item) => parseCatalog(item));
  if (isGroup(value))
    return Object.fromEntries(
      Object.entries(value).map(([name, member]) => [name, parseCatalog(member, name)]),
    );
  if (typeof value !== 'string' || value === '' || isPlain(key, value)) return value;
  return { $parsed: createFormat(value, 'en').getAst() } satisfies ParsedMessage;
}

export function isParsed(value: unknown): value is ParsedMessage {
  return isGroup(value) && '$parsed' in value;
}

function isPlain(key: string, text: string): boolean {
  return !key.includes('(') && !text.includes("'");
}

function createFormat(
  message: string | ParsedMessage['$parsed'],
  language: string,
): IntlMessageFormat {
  return new IntlMessageFormat(message, `${language}-u-nu-latn`, undefined, { ignoreTag: true });
}

/** Returns the placeholders of one parameter, by the suffix of their names. */
export function deriveValues(
  value: unknown,
  type: string,
  language: string,
  { you, grammar = {} }: Grammar,
): Record<string, unknown> {
  if (type === 'number' || type === 'boolean' || type === 'code') return { '': value };
  const items = (type === 'list' ? value : [value ?? '']) as readonly string[];
  const join = (pronoun = you): string => {
    const names = items.map((item) => (item === you ? pronoun || item : isolate(item, language)));
    const last = names.pop() ?? '';
    return names.length > 0
      ? names.join(grammar.comma || ', ') + (grammar.and || ', ') + last
      : last;
  };
  const text = join();
  return {
    '': text,
    _is: text === '' ? 'empty' : text === you ? 'you' : 'other',
    ...(type === 'list' && {
      _count: items.length,
      _object: join(grammar.youObject),
      _indirect: join(grammar.youIndirect),
    }),
  };
}

/** Keeps a name from reordering the sentence around it. */
export function isolate(text: string, language: string): string {
  return canReorder(text, language) && text !== '' ? `\u2068${text}\u2069` : text;
}

export function canReorder(text: string, language: string): boolean {
  return getDirection(language) === 'rtl' || RIGHT_TO_LEFT.test(text);
}

/** Fills the gaps of `override` from `base`. */
export function mergeStrings(base: unknown, override: unknown): unknown {
  if (!isGroup(base) || !isGroup(override)) return override ?? base;
  const merged = Object.assign(Array.isArray(base) ? [] : {}, base);
  for (const [key, value] of Object.entries(override)) merged[key] = mergeStrings(base[key], value);
  return merged;
}

function isGroup(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}
