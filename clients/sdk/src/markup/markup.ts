/**
 * Converts between Markdown-style markup and the wire format, which is text with entities. It uses a custom parser
 * because standard Markdown drops some of the characters that users type (docs/decisions/0029).
 *
 * Line prefixes (`# `, `> `, `- `, `1. `) are kept in the text, so that clients that do not support these entities still
 * display them.
 */
import {
  foldMention,
  isNameBoundary,
  MENTION_UNITS_MAX,
} from '../../../../core/portable/messages/mention-names.ts';
import type { Entity } from '../protocol/contract.ts';
import { EMOJI_NAME, EMOJI_RUN, type EmojiResolver } from './emoji-syntax.ts';
import { EntityIndex } from './entity-index.ts';
import {
  matchAt,
  type Output,
  type Token,
  UNSPACED_SCRIPTS,
  withoutQuotedGroupMentions,
  writeInline,
  writeMarkup,
} from '../../../../core/portable/markup/parser.ts';

export interface ParsedMarkup {
  readonly body: string;
  readonly entities: readonly Entity[];
}

/**
 * Looks up a member by lowercase username or display name. Returns undefined if there is no match. An `@` without
 * a match is then looked up as the empty name.
 */
export type MentionResolver = (name: string) => MentionTarget | undefined;

interface MentionTarget extends Pick<Entity, 'type' | 'userId' | 'userGroupId'> {
  /** The text displayed for the mention. */
  readonly name?: string;
}

const DIALECT = { isMarkdown: true, hasSlackStyles: true };
const EMOJI = new RegExp(EMOJI_RUN, 'y');
const LINK = /(\\?)\[([^[\]]{1,1000})\]\((https?:\/\/(?:[^\s()]|\([^\s()]*\))+)\)/y;
/**
 * An `@` that follows a Latin letter or a digit is part of an email address. The full-width `＠` is also accepted,
 * because East Asian input methods produce it.
 */
export const MENTION_START: RegExp = /(?<![\p{sc=Latn}\d_@])[@＠]/uy;
/** The average number of entities per character above which an edit starts from the plain text. */
const OVERLAP_MAX = 8;
/**
 * A group mention stands alone if only spaces, sentence punctuation, emoji or formatting delimiters touch it. Paths and
 * expressions use ASCII, so any other punctuation or symbol separates, except for quotation marks and hyphens.
 */
const APART = String.raw`[\s,;!?\p{Bidi_C}\p{ExtPict}\uFE0F]|(?![\p{ASCII}\p{QMark}\u2010\u2011])[\p{P}\p{S}]|${UNSPACED_SCRIPTS.source}`;
/** A slash separates two mentions, as in `@oncall/@sre`. */
const APART_BEFORE = new RegExp(
  String.raw`(?<=(?:^|${APART}|[:()]|(?:^|\s)\[|[@＠][\w.-]{1,50}/)[*_]{0,3})`,
  'uy',
);
const APART_AFTER = new RegExp(
  String.raw`[.:)\]*_]{0,9}(?:$|${APART}|/[@＠]|:[a-z][\w+-]{0,50}:)`,
  'uy',
);
const QUOTATION =
  /(?<![\p{sc=Latn}\d])"[^"]*"|[“„][^“”„]*[“”]|«[^«»]*»|»[^«»\s][^«»]*«|「[^「」]*」/gu;

export function parseMarkup(
  source: string,
  find: MentionResolver = () => undefined,
  findEmoji?: EmojiResolver,
): ParsedMarkup {
  const writer = new EntityWriter(find);
  const tokenAt = (line: string, at: number): Token | undefined =>
    writer.matchToken(line, at) ?? writer.matchEmoji(line, at, findEmoji);
  writeMarkup(source, { out: writer, ...DIALECT, tokenAt });
  return writer.result();
}

/** Converts formatted text back to markup so that it can be edited. */
export function toMarkup({
  body,
  entities = [],
}: {
  body: string;
  entities?: readonly Entity[];
}): string {
  const covered = entities.reduce((sum, { length = 0 }) => sum + length, 0);
  if (covered > OVERLAP_MAX * body.length) return toMarkup({ body });
  const ways = [
    serializeMarkup(body, entities, (text) => text),
    serializeMarkup(body, entities, (text) => text, { ...SIGNS, italic: '*' }),
    serializeMarkup(body, entities, escapeMarkup),
    // Other clients can name a language that the parser does not know.
    serializeMarkup(
      body,
      entities.map((entity) => ({ ...entity, language: '' })),
      escapeMarkup,
    ),
    escapeMarkup(body),
  ];
  return (
    ways.find((source) => isSameMarkup(parseMarkup(source), { body, entities })) ??
    // This formatting cannot be expressed in markup, so at least preserve the text.
    ways.find((source) => parseMarkup(source).body === body) ??
    // A code block can hold any text verbatim.
    serializeMarkup(body, [{ type: 'pre', offset: 0, length: body.length }], (text) => text)
  );
}

/** Adds backslashes where the text would otherwise be read as formatting. */
function escapeMarkup(text: string): string {
  let escaped = '';
  const out: Output = {
    write: (part) => void (escaped += part),
    within: (_, write, delimiter = '') => {
      escaped += delimiter.replace(/./g, '\\$&');
      write();
      escaped += delimiter.replace(/./g, '\\$&');
    },
  };
  const tokenAt = (line: string, at: number): Token | undefined => {
    const link = matchAt(LINK, line, at)?.[0];
    return link === undefined
      ? undefined
      : { length: link.length, write: () => out.write(`\\${link}`) };
  };
  for (const line of text.split(/^/m)) writeInline(line, { out, ...DIALECT, tokenAt });
  return escaped;
}

class EntityWriter implements Output {
  readonly #find: MentionResolver;
  readonly #entities: Entity[] = [];
  #body = '';

  constructor(find: MentionResolver) {
    this.#find = find;
  }

  write(text: string): void {
    this.#body += text;
  }

  within(entity: Entity, write: () => void): void {
    const offset = this.#body.length;
    const place = this.#entities.length;
    write();
    const length = this.#body.length - offset;
    if (length > 0) this.#entities.splice(place, 0, { ...entity, offset, length });
  }

  result(): ParsedMarkup {
    return { body: this.#body, entities: withoutQuotedGroupMentions(this.#entities) };
  }

  matchToken(line: string, at: number): Token | undefined {
    return this.#matchLink(line, at) ?? this.#matchMention(line, at);
  }

  /** Custom and unknown names stay in the text. */
  matchEmoji(line: string, at: number, find: EmojiResolver | undefined): Token | undefined {
    const run = matchAt(EMOJI, line, at)?.[0];
    if (run === undefined) return undefined;
    const text = run.replace(EMOJI_NAME, (source, name: string) => find?.(name) ?? source);
    return { length: run.length, write: () => this.write(text) };
  }

  #matchLink(line: string, at: number): Token | undefined {
    const [source, escape, label = '', url = ''] = matchAt(LINK, line, at) ?? [];
    if (source === undefined || label.trim() === '' || !URL.canParse(url)) return undefined;
    const tokenAt = (text: string, i: number): Token | undefined => this.#matchMention(text, i);
    const write = (): void =>
      escape === ''
        ? this.within({ type: 'link', url }, () =>
            writeInline(label, { out: this, ...DIALECT, tokenAt }),
          )
        : this.write(source.slice(1));
    return { length: source.length, write };
  }

  /** Matches the longest name that ends at a word boundary, so that `@Ana Ruiz` is a single mention. */
  #matchMention(line: string, at: number): Token | undefined {
    if (matchAt(MENTION_START, line, at) === undefined) return undefined;
    for (let end = Math.min(line.length, at + 1 + MENTION_UNITS_MAX); end > at + 1; end--) {
      if (!isNameBoundary(line, end)) continue;
      const found = this.#find(foldMention(line.slice(at + 1, end)));
      if (found === undefined) continue;
      const { name = '', ...entity } = found;
      if (entity.type !== 'mention' && !isFreeStanding(line, { from: at, to: end }))
        return undefined;
      const nameEnd = at + 1 + name.length;
      const isFullName =
        foldMention(line.slice(at + 1, nameEnd)) === foldMention(name) &&
        isNameBoundary(line, nameEnd);
      const source = line.slice(at, isFullName ? Math.max(end, nameEnd) : end);
      return { length: source.length, write: () => this.within(entity, () => this.write(source)) };
    }
    const unknown = line[at + 1]?.trim() ? this.#find('') : undefined;
    return (
      unknown && { length: 1, write: () => this.within(unknown, () => this.write(line.charAt(at))) }
    );
  }
}

/** Returns false for a part of a path, address or expression, such as `@all/core`, and inside quotation marks. */
function isFreeStanding(line: string, { from, to }: { from: number; to: number }): boolean {
  if (!matchAt(APART_BEFORE, line, from) || !matchAt(APART_AFTER, line, to)) return false;
  return ![...line.matchAll(QUOTATION)].some(
    ({ index, 0: text }) => index < from && from < index + text.length,
  );
}

const SIGNS: Readonly<Record<string, string>> = { bold: '**', italic: '_', strike: '~~' };

function serializeMarkup(
  body: string,
  entities: readonly Entity[],
  literal: (text: string) => string,
  delimiters = SIGNS,
): string {
  const signs = new Map<number, { ends: string; starts: string }>();
  const at = (place: number): { ends: string; starts: string } => {
    const held = signs.get(place) ?? { ends: '', starts: '' };
    signs.set(place, held);
    return held;
  };
  const hashLines = [...body.matchAll(/(?<![^\n])#{1,6} +\S/g)].map(({ index }) => index);
  const entityIndex = new EntityIndex({ body, entities });
  const headings = hashLines.map((place) => entityIndex.findHeading(place));
  const headingSet = new Set(headings);
  const inCode = new Uint8Array(body.length);
  // Outer entities come first, so that their closing delimiters come last.
  for (const entity of entities) {
    if (headingSet.has(entity)) continue;
    const { type, offset = 0, length = 0 } = entity;
    if (type === 'code' || type === 'pre') inCode.fill(1, offset, offset + length);
    const [before, after] = getDelimiters(entity, body, delimiters);
    at(offset).starts += before;
    at(offset + length).ends = after + at(offset + length).ends;
  }
  const isCode = (place: number): boolean => inCode[place] === 1;
  for (const [i, place] of hashLines.entries())
    if (headings[i] === undefined && !isCode(place)) at(place).starts ||= '\\';
  let source = '';
  let from = 0;
  for (const [place, { ends, starts }] of [...signs].toSorted(([a], [b]) => a - b)) {
    const text = body.slice(from, place);
    source += (isCode(from) ? text : literal(text)) + ends + starts;
    from = place;
  }
  return source + literal(body.slice(from));
}

function getDelimiters(
  { type, url, language = '', offset = 0, length = 0 }: Entity,
  body: string,
  delimiters: typeof SIGNS,
): readonly [string, string] {
  if (type === 'link') return ['[', `](${url ?? ''})`];
  // Use more backticks than the longest run of backticks inside the code.
  const runs = body.slice(offset, offset + length).match(/`+/g) ?? [];
  const ticks = runs.reduce((most, run) => Math.max(most, run.length), 0) + 1;
  if (type === 'pre') {
    const fence = '`'.repeat(Math.max(3, ticks));
    // Put a fence on its own line only if the body has a line break at that position.
    const breakAt = (at: number): string => (/[^\n]/.test(body.charAt(at)) ? '' : '\n');
    return [fence + (breakAt(offset - 1) && `${language}\n`), breakAt(offset + length) + fence];
  }
  const sign = type === 'code' ? '`'.repeat(ticks) : (delimiters[type] ?? '');
  return [sign, sign];
}

function isSameMarkup(a: ParsedMarkup, b: ParsedMarkup): boolean {
  const inText = ({ entities }: ParsedMarkup): string =>
    entities
      .filter(({ type }) => type in SIGNS || ['code', 'pre', 'link'].includes(type))
      .map(({ type, offset = 0, length = 0, url = '' }) => `${type} ${offset} ${length} ${url}`)
      .toSorted()
      .join();
  return a.body === b.body && inText(a) === inText(b);
}
