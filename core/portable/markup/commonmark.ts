/**
 * Converts generated Markdown to formatted text. Blocks cannot nest in a message, so code, tables and quotes interrupt
 * the list or quote that contains them.
 */
import type { Token } from 'markdown-it';
import { normalizeLineEnds } from '../text/text-cleanup.ts';
import { parseCommonMark } from './commonmark-parser.ts';
import { SpanWriter } from './commonmark-spans.ts';
import { LANGUAGE } from './parser.ts';
import { MARKDOWN_MAX } from './split-markdown.ts';
import { type FormattedText, TextWriter } from './text-writer.ts';

/** A quote or a list item. */
interface Container {
  readonly type: 'quote' | 'bullet' | 'number';
  readonly marker: string;
  readonly line: number;
  isStarted: boolean;
}

interface NumberedList {
  readonly first: number;
  count: number;
  /** True if the second item repeats the first number. Other lists keep their numbers, which may be years or ranks. */
  isCounted: boolean;
}

/** Consecutive blocks that share one entity, or a block that has none. */
interface Group {
  readonly owner: Container | undefined;
  readonly gap: string;
  readonly out: TextWriter;
}

/** Converts a backend's or bot's Markdown. Mentions and emoji names stay text, because a language model may have written them. */
export function convertCommonMark(markdown: string): FormattedText {
  const source = prepareSource(markdown);
  const text = new BlockWriter(source).build();
  // Renumbered items and repeated prefixes can make the text longer than its source.
  const hasOutgrown =
    text.body.length > source.length && Array.from(text.body).length > MARKDOWN_MAX;
  return hasOutgrown ? { body: source, entities: [] } : text;
}

/** Returns true if the last line that is not blank is part of a code block. */
export function endsInCode(markdown: string): boolean {
  const source = prepareSource(markdown);
  const last = parseCommonMark(source).findLast(({ nesting }) => nesting === 0);
  const isCode = last?.type === 'fence' || last?.type === 'code_block';
  return isCode && last.map?.[1] === source.split('\n').length;
}

/** Text that starts indented continues a list from the previous message, or comes from an indented string. It is not code. */
function prepareSource(markdown: string): string {
  const source = normalizeLineEnds(markdown).trimEnd();
  const start = source.length - source.trimStart().length;
  let indent = start - source.lastIndexOf('\n', start) - 1;
  // A model's first token often starts with one space.
  if (indent < 2) return source.slice(start);
  return source.slice(start - indent).replace(/^[ \t]*(?=\S)/gm, (spaces) => {
    indent = Math.min(indent, spaces.length);
    return spaces.slice(indent);
  });
}

class BlockWriter {
  readonly #source: string;
  readonly #tokens: readonly Token[];
  readonly #spans = new SpanWriter();
  readonly #groups: Group[] = [];
  readonly #containers: Container[] = [];
  readonly #lists: NumberedList[] = [];
  /** The source line after the last block. */
  #line = 0;
  #lines: readonly string[] | undefined;

  constructor(source: string) {
    this.#source = source;
    this.#tokens = parseCommonMark(source);
  }

  build(): FormattedText {
    const spans = this.#tokens.flatMap(({ children }) => children ?? []);
    const usedLabels = new Set(spans.map(({ meta }) => meta?.['label']));
    for (const [at, token] of this.#tokens.entries())
      if (token.type !== 'reference_definition') this.#addToken(token, at);
      // The text that refers to this definition may be in the previous message.
      else if (!usedLabels.has(token.meta?.['label'])) this.#addDefinition(token);
    const text = new TextWriter();
    for (const { owner, gap, out } of this.#groups) {
      text.write(gap);
      if (owner === undefined) text.append(out.build());
      else text.within({ type: owner.type }, () => text.append(out.build()));
    }
    return text.build();
  }

  #addToken(token: Token, at: number): void {
    const { type, markup, map } = token;
    const open = (container: Pick<Container, 'type' | 'marker'>): void =>
      void this.#containers.push({ ...container, line: map?.[0] ?? 0, isStarted: false });
    if (type === 'blockquote_open') open({ type: 'quote', marker: '> ' });
    else if (type === 'ordered_list_open')
      this.#lists.push({ first: Number(token.attrGet('start') ?? 1), count: 0, isCounted: false });
    else if (type === 'ordered_list_close') this.#lists.pop();
    else if (type === 'list_item_open' && token.info === '')
      open({ type: 'bullet', marker: `${markup} ` });
    else if (type === 'list_item_open')
      open({ type: 'number', marker: `${this.#numberItem(Number(token.info))}${markup} ` });
    else if (type === 'list_item_close' || type === 'blockquote_close') {
      if (type === 'list_item_close') this.#startItems(this.#containers.length);
      this.#containers.pop();
    } else if (type === 'paragraph_open')
      this.#addText(token, (out, lineBreak) =>
        this.#spans.write(out, this.#tokens[at + 1], { lineBreak }),
      );
    else if (type === 'heading_open') this.#addHeading(token, this.#tokens[at + 1]);
    else if (type === 'hr') this.#addText(token, (out) => out.write('---'));
    else if (type === 'fence' || type === 'code_block') this.#addCode(token);
    else if (type === 'table') this.#addTable(token, at);
  }

  #numberItem(written: number): number {
    const list = this.#lists.at(-1);
    if (list === undefined) return written;
    const index = list.count++;
    list.isCounted ||= index === 1 && written === list.first;
    return list.isCounted ? list.first + index : written;
  }

  #addHeading(heading: Token, content: Token | undefined): void {
    this.#addText(heading, (out) => {
      // Inside a list or quote, clients would show the marker.
      if (this.#containers.length === 0) out.write(`${'#'.repeat(Number(heading.tag.slice(1)))} `);
      out.within({ type: 'bold' }, () => this.#spans.write(out, content, { styles: ['bold'] }));
    });
  }

  #addDefinition(definition: Token): void {
    this.#lines ??= this.#source.split('\n');
    const lines = this.#lines.slice(...(definition.map ?? [0, 0]));
    const text = lines.map((line) => line.replace(/^[\s>]*/, '')).join(' ');
    this.#addText(definition, (out) => out.write(text.slice(text.indexOf('['))));
  }

  #addCode(block: Token): void {
    const code = block.content.trimEnd();
    if (code === '') return;
    const [word = ''] = block.info.trim().toLowerCase().split(/\s/, 1);
    const entity = { type: 'pre', ...(LANGUAGE.test(word) && { language: word }) };
    this.#startItems(this.#containers.length);
    const out = this.#startBlock(block.map);
    out.within(entity, () => out.write(code));
  }

  #addTable(table: Token, at: number): void {
    this.#startItems(this.#containers.length);
    const out = this.#startBlock(table.map);
    for (let i = at + 1; this.#tokens[i]?.type !== 'table_end'; i++) {
      const part = this.#tokens[i];
      if (part?.type === 'inline') this.#spans.write(out, part, { isCell: true });
      else out.write(part?.content ?? '');
    }
    // Without a blank line, a following line that has a pipe would become a row.
    this.#line = -1;
  }

  #addText({ map }: Pick<Token, 'map'>, write: (out: TextWriter, lineBreak: string) => void): void {
    const containers = this.#containers;
    const quote = containers.findIndex(({ type }) => type === 'quote');
    this.#startItems(quote < 0 ? containers.length - 1 : quote);
    this.#writeLine(quote < 0 ? containers : containers.slice(quote), map, write);
  }

  /** Gives each of the outermost `count` containers a line of its own, if it is a list item that has no text yet. */
  #startItems(count: number): void {
    let from = 0;
    for (const [i, { type, line, isStarted }] of this.#containers.entries()) {
      if (type === 'quote' && this.#containers[from]?.type !== 'quote') from = i;
      if (i < count && type !== 'quote' && !isStarted)
        this.#writeLine(this.#containers.slice(from, i + 1), [line, line + 1], () => undefined);
    }
  }

  /** `containers` are either list items, or start with a quote. */
  #writeLine(
    containers: readonly Container[],
    map: Token['map'],
    write: (out: TextWriter, lineBreak: string) => void,
  ): void {
    const [outer] = containers;
    const isNew = containers.at(-1)?.isStarted === false;
    const getPrefix = (): string =>
      containers
        .map(({ type, marker, isStarted }) =>
          isStarted && type !== 'quote' ? ' '.repeat(marker.length) : marker,
        )
        .join('');
    const prefix = getPrefix();
    for (const container of containers) container.isStarted = true;
    const isQuote = outer?.type === 'quote';
    const continuesItem = containers.length === 1 && this.#groups.at(-1)?.owner === outer;
    // Clients recognize a nested item only as a single line that directly follows another item.
    const isNested = !isQuote && isNew && containers.length > 1;
    const owner = isQuote || continuesItem || (isNew && !isNested) ? outer : undefined;
    const out = this.#startBlock(map, owner, isNested);
    out.write(continuesItem && !isQuote ? '' : prefix);
    write(out, isNested ? ' ' : `\n${isQuote || owner === undefined ? getPrefix() : ''}`);
  }

  /** Keeps a blank line that precedes the block in the source, unless `isTight`. */
  #startBlock(map: Token['map'], owner?: Container, isTight = false): TextWriter {
    const [from, to] = map ?? [0, 0];
    const hasBlankLine = from > this.#line && (!isTight || this.#line < 0);
    this.#line = to;
    const last = this.#groups.at(-1);
    if (owner !== undefined && last?.owner === owner) {
      last.out.write(hasBlankLine ? `\n${owner.type === 'quote' ? '>' : ''}\n` : '\n');
      return last.out;
    }
    const out = new TextWriter();
    this.#groups.push({ owner, out, gap: last === undefined ? '' : hasBlankLine ? '\n\n' : '\n' });
    return out;
  }
}
