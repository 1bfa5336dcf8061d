/** Checks the syntax, placeholders and plural forms of messages. */
import { IntlMessageFormat } from 'intl-messageformat';
import { deriveValues, parseKey } from '../../core/portable/i18n/catalog.ts';
import { LANGUAGES } from '../../core/portable/i18n/languages.ts';
import { listMessages } from './catalogs.ts';

type Elements = ReturnType<IntlMessageFormat['getAst']>;

/** FormatJS's element types. */
const LITERAL = 0;
const ARGUMENT = 1;
/** Forms that only larger numbers or fractions select, such as Spanish `many`, are optional. */
const COUNTS = Array.from({ length: 200 }, (_, count) => count);

/** Returns the problems of one language's messages. A missing message is not a problem, because English replaces it. */
export function checkMessages(language: string, messages: object, english: object): string[] {
  if (!(language in LANGUAGES)) return ['add this language to core/portable/i18n/languages.ts'];
  const sources = new Map(listMessages(english));
  return listMessages(messages).flatMap(([key, message]) => {
    const source = sources.get(key);
    if (source === undefined) return `${key}: en.json has no such key`;
    try {
      const problems = checkMessage(language, key, message, parse(source));
      return [...new Set(problems)].map((problem) => `${key}: ${problem}`);
    } catch (error) {
      return `${key}: invalid ICU syntax (${String(error)})`;
    }
  });
}

function* checkMessage(
  language: string,
  key: string,
  message: string,
  source: Elements,
): Generator<string> {
  const elements = parse(message);
  const [, ...parameters] = parseKey(key);
  const types = new Map(
    parameters.flatMap(([name, type]) =>
      Object.keys(deriveValues([], type, 'en', {})).map(
        (suffix) => [name + suffix, suffix || type] as const,
      ),
    ),
  );
  for (const element of elements) {
    if (!('value' in element)) continue;
    const type = types.get(element.value);
    const isNumber = type === 'number' || type === '_count';
    if (type === undefined) yield `{${element.value}} is not a parameter`;
    else if (('pluralType' in element || 'style' in element) && !isNumber)
      yield `{${element.value}} is not a number`;
    else if ('pluralType' in element) {
      const isCounted = countsNoun(source, element.value);
      yield* checkPlural(language, Object.keys(element.options), isCounted && type === 'number');
      yield* checkCounts(language, element.value, element.options);
    } else if ('options' in element && type !== 'code') {
      const choices = { boolean: ['true', 'false'], _is: ['empty', 'you'] }[type] ?? [];
      for (const choice of Object.keys(element.options))
        if (choice !== 'other' && !choices.includes(choice))
          yield `{${element.value}} is never "${choice}"`;
    }
  }
  const hasPlurals = new Intl.PluralRules(language).resolvedOptions().pluralCategories.length > 1;
  for (const [name] of parameters)
    if (shows(source, name) && !shows(elements, name)) yield `{${name}} is missing`;
    else if (
      hasPlurals &&
      countsNoun(source, name) &&
      precedesWord(message, name) &&
      !elements.some((each) => 'pluralType' in each && each.value === name)
    )
      yield `{${name}} precedes a word, so it needs a plural as in en.json`;
}

/** A number after a label, as in "Files: 3", needs no plural. */
function precedesWord(message: string, name: string): boolean {
  return new RegExp(String.raw`\{\s*${name}\s*(,[^{}]*)?\}\s*\p{L}`, 'u').test(message);
}

function countsNoun(elements: Elements, name: string): boolean {
  return elements.some(
    (each) => 'pluralType' in each && each.value === name && 'one' in each.options,
  );
}

/** A plural needs all forms only if it counts a noun in English. Others only single out a value, such as 0. */
function* checkPlural(language: string, forms: string[], needsAll: boolean): Generator<string> {
  const rules = new Intl.PluralRules(language);
  const known: string[] = rules.resolvedOptions().pluralCategories;
  for (const form of forms)
    if (!form.startsWith('=') && !known.includes(form))
      yield `this language has no plural form "${form}"`;
  for (const count of needsAll ? COUNTS : [])
    if (!forms.includes(`=${count}`) && !forms.includes(rules.select(count)))
      yield `the plural form "${rules.select(count)}" is missing`;
}

/** Russian `one` includes 21, so that form cannot stand for exactly 1 as it does in English. */
function* checkCounts(
  language: string,
  name: string,
  forms: Readonly<Record<string, { readonly value: Elements }>>,
): Generator<string> {
  const showsCount = (form: string): boolean =>
    flatten(forms[form]?.value ?? []).some((part) => !('value' in part) || part.value === name);
  if (!showsCount('other')) return;
  const rules = new Intl.PluralRules(language);
  // A singular or a dual needs no number.
  for (const count of COUNTS.slice(3)) {
    const form = rules.select(count);
    if (form in forms && !(`=${count}` in forms) && !showsCount(form))
      yield `the plural form "${form}" covers several numbers: add #, or use an exact form such as =1`;
  }
}

function shows(elements: Elements, name: string): boolean {
  return elements.some((element) => {
    if (!('value' in element) || element.value.replace(/_(object|indirect)$/, '') !== name)
      return false;
    if (!('pluralType' in element)) return Number(element.type) === ARGUMENT || 'style' in element;
    // Only `#` has no value.
    return Object.values(element.options).some(({ value }) =>
      value.some((part) => !('value' in part)),
    );
  });
}

/** Returns the placeholders of a message, including nested ones. */
function parse(message: string): Elements {
  if (!/[{}]/.test(message)) return [];
  return flatten(new IntlMessageFormat(message, 'en', undefined, { ignoreTag: true }).getAst());
}

function flatten(elements: Elements): Elements {
  return elements.flatMap((element) => [
    ...(Number(element.type) === LITERAL ? [] : [element]),
    ...('options' in element
      ? Object.values(element.options).flatMap(({ value }) => flatten(value))
      : []),
  ]);
}
