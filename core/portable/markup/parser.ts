/**
 * Parses typed chat markup: code blocks, headings, quotes, lists and inline delimiters. The composer, incoming webhooks and
 * imports share these rules and supply their own links, mentions and emoji.
 *
 * The parser removes a character only if it is unambiguously formatting. Anything that could be arithmetic, a path, a
 * glob or an identifier is left unchanged. Line prefixes (`# `, `> `, `- `, `1. `) are kept in the text.
 */
import { findLinkEnd } from './links.ts';

export interface Output {
  write(text: string): void;
  /** Applies the format to the text that `write` adds. `delimiter` is the delimiter that enclosed that text in the source. */
  within(
    entity: { readonly type: string; readonly language?: string },
    write: () => void,
    delimiter?: string,
  ): void;
}

/** A part of the source that the parser does not scan for further markup, such as a link. */
export interface Token {
  readonly length: number;
  readonly write: () => void;
}

export interface Syntax {
  readonly out: Output;
  /**
   * Markdown supports double delimiters, backslash escapes, `~~~` fences and language names. Slack's mrkdwn
   * shares only `**`.
   */
  readonly isMarkdown: boolean;
  /** If true, Markdown also accepts Slack's `~strike~` and `*bold*`. `***both***` stays bold and italic. */
  readonly hasSlackStyles?: boolean;
  readonly tokenAt: (line: string, at: number) => Token | undefined;
  /** These three default to `out.write`. */
  readonly writePlain?: (text: string) => void;
  readonly writeCode?: (text: string) => void;
  readonly writeUrl?: (url: string) => void;
  /** Returns true if the callback has written the line itself. */
  readonly writeLine?: (line: string, previous: string) => boolean;
}

export const LINE_MARKERS: Readonly<Record<'quote' | 'bullet' | 'number', RegExp>> = {
  quote: /^> ?/,
  bullet: /^[-*+•] /,
  number: /^\d{1,9}[.)] /,
};
/** A heading has no entity type of its own. It is this prefix followed by bold text, which every client can show. */
export const HEADING_MARKER: RegExp = /^#{1,6} +(?=\S)/;
/** Writing systems that do not put a space between a word and the following word or particle. */
export const UNSPACED_SCRIPTS: RegExp =
  /[\p{scx=Han}\p{scx=Hira}\p{scx=Kana}\p{sc=Hang}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}]/u;

const MARKDOWN: Readonly<Record<string, string>> = {
  '*': 'italic',
  _: 'italic',
  '**': 'bold',
  __: 'bold',
  '~~': 'strike',
  '~': 'strike',
};
/** Slack has no `**`, but tools such as Grafana send it. */
const MRKDWN: Readonly<Record<string, string>> = {
  '*': 'bold',
  '**': 'bold',
  _: 'italic',
  '~': 'strike',
};

/** Known language names. Any other word after an opening fence is treated as the first line of code. */
export const LANGUAGE: RegExp =
  /^(?:bash|bat|c|c#|c\+\+|clojure|cmake|cmd|console|cpp|cs|csharp|css|csv|dart|diff|dockerfile|elixir|erlang|go|golang|graphql|groovy|haskell|hcl|html|http|ini|java|javascript|js|json[c5]?|jsx|julia|kotlin|kt|latex|log|lua|makefile|markdown|md|mermaid|nginx|nix|objc|patch|perl|php|plain|plaintext|powershell|properties|proto|protobuf|ps1|py|python3?|r|rb|rs|ruby|rust|scala|scss|sh|shell|sql|swift|terraform|tex|text|toml|ts|tsx|txt|typescript|vue|xml|ya?ml|zig|zsh)$/i;
/** A backtick between two Latin letters is treated as an apostrophe. */
const CODE_SPAN = /(?<!`)(?!(?<=\p{sc=Latn})`\p{sc=Latn})(``?)(?!`)([^\n]*?[^`\n])\1(?!`)/uy;
const ESCAPED_CODE_SPAN = /(?<![^\s("'*_~])((?:\\`){1,2})([^`\n]+?)\1/y;
/** Matches up to the host of an address that has any scheme, or none. */
const URL_START =
  /(?<![a-z\d])(?:[a-z][a-z\d+]{1,20}:\/\/|(?=www\.|[a-z\d][a-z\d.-]{0,62}\.[a-z]{2,10}\/))/iy;
/** Programming language identifiers that look like bold markup. */
export const DUNDER: RegExp =
  /__(?:all|call|class|dev|dict|dir|doc|enter|eq|exit|file|func|future|hash|init|iter|len|line|main|mocks|name|new|next|proto|pycache|repr|slots|str|tests|version|[gs]et(?:attr|item))__/iy;
const DELIMITERS = /(\\?[*_~])\1*/y;
/** A delimiter that has one of these characters on its outer side is treated as part of a word, path, expression or shrug. */
const JOINS_BEFORE = /(?:[\p{L}\p{N}]|[)\]}/\\.=^$@#%+<¯])\p{M}*$/u;
const JOINS_AFTER = /^(?:[\p{L}\p{N}([{/=^$@#+]|\\(?![*_~`])|\.[a-z\d*])/iu;
const MARKER_ESCAPE = /^\\(?=(?:[-*+>]|#{1,6}) )|(?<=^\d{1,9})\\(?=\. )/;
const NOT_PUNCTUATION = /[^\s!-/:-@[-`{-~]/;
const QUOTING = /^(?:quote|link|strike|code|pre)$/;
/** Limits the nesting depth and the work done for each closing delimiter. */
const OPENERS_MAX = 32;
/**
 * Limits how many times the search for a closing fence can scan to the end of the text. Once the limit is reached,
 * fences are treated as plain text.
 */
const FULL_SCANS_MAX = 16;

export function writeMarkup(source: string, syntax: Syntax): void {
  const backticks = /`+|^ {0,3}~{3,}/gm;
  let from = 0;
  const scans = { left: FULL_SCANS_MAX };
  for (let run = backticks.exec(source); run !== null; run = backticks.exec(source)) {
    const block = scans.left > 0 ? codeBlockAt(source, run, syntax, scans) : undefined;
    if (block === undefined) {
      const span = matchAt(CODE_SPAN, source, run.index);
      if (span !== undefined) backticks.lastIndex = run.index + span[0].length;
      continue;
    }
    writeLines(source.slice(from, Math.max(from, block.from)), syntax, from === 0);
    syntax.out.write(block.before);
    const { language } = block;
    syntax.out.within({ type: 'pre', ...(language === '' ? {} : { language }) }, () =>
      writeCode(block.code, syntax),
    );
    syntax.out.write(block.after);
    from = block.to;
    backticks.lastIndex = from;
  }
  writeLines(source.slice(from), syntax, from === 0);
}

export function writeInline(line: string, syntax: Syntax): void {
  new InlineParser(line, syntax).write();
}

/** Removes the group mentions that are not the author's own words: those in a quote, a link label, code or deleted text. */
export function withoutQuotedGroupMentions<
  T extends { readonly type: string; readonly offset?: number; readonly length?: number },
>(entities: readonly T[]): T[] {
  let quotedEnd = 0;
  // Entities are in text order, outermost first.
  return entities.filter(({ type, offset = 0, length = 0 }) => {
    if (QUOTING.test(type)) quotedEnd = Math.max(quotedEnd, offset + length);
    return !type.startsWith('mention_') || offset >= quotedEnd;
  });
}

export function matchAt(sticky: RegExp, text: string, at: number): RegExpExecArray | undefined {
  sticky.lastIndex = at;
  return sticky.exec(text) ?? undefined;
}

interface CodeBlock {
  readonly from: number;
  readonly to: number;
  readonly code: string;
  readonly language: string;
  /** The line breaks that separate the code from any other text on the same lines as its fences. */
  readonly before: string;
  readonly after: string;
}

/** Fences may be on their own lines, as on GitHub, or directly adjacent to the code and the surrounding text, as in Slack. */
function codeBlockAt(
  source: string,
  run: RegExpExecArray,
  { isMarkdown }: Syntax,
  scans: { left: number },
): CodeBlock | undefined {
  const fence = run[0].trim();
  const isTilde = fence.startsWith('~');
  if (fence.length < 3 || (isTilde && !isMarkdown)) return undefined;
  const indent = /(?:^|\n)([ \t]*)$/.exec(
    source.slice(Math.max(0, run.index - 20), run.index),
  )?.[1];
  const inside = run.index + run[0].length;
  const [head = '', word = ''] = matchAt(/[ \t]*(?:([\w#+]+)[ \t]*)?\n/y, source, inside) ?? [];
  const hasOwnLine = head !== '' && (word === '' || (isMarkdown && LANGUAGE.test(word)));
  if (isTilde && !hasOwnLine) return undefined;
  const start = hasOwnLine ? inside + head.length : inside;
  const closing = findClosingFence(source.slice(start), fence, hasOwnLine, scans);
  // On GitHub, a block without a closing fence extends to the end of the text.
  if (closing === undefined && (isTilde || !hasOwnLine || indent === undefined)) return undefined;
  const end = closing === undefined ? source.length : start + closing.index;
  const to = end + (closing?.[0].length ?? 0);
  const content = source.slice(start, end);
  const code = content.replace(/\n[ \t]*$/, '');
  if (code.trim() === '') return undefined;
  return {
    from: run.index - (indent?.length ?? 0),
    to,
    // Extra backticks between the code and the fence are part of the code.
    code: code === content ? source.slice(start, Math.max(end, to - fence.length)) : code,
    language: hasOwnLine ? word.toLowerCase() : '',
    before: hasOwnLine && indent === undefined ? '\n' : '',
    after: code !== content && matchAt(/[ \t]*\S/y, source, to) !== undefined ? '\n' : '',
  };
}

/** If the opening fence is on its own line, prefers a closing fence at the start or end of a line, so that the code can contain fences. */
function findClosingFence(
  text: string,
  fence: string,
  hasOwnLine: boolean,
  scans: { left: number },
): RegExpExecArray | undefined {
  const sign = fence.charAt(0);
  let first: RegExpExecArray | undefined;
  for (const run of text.matchAll(sign === '`' ? /`{3,}/g : /^ {0,3}~{3,}$/gm)) {
    if (run[0].trim().length < fence.length) continue;
    const end = run.index + run[0].length;
    const isAtEdge =
      matchAt(/[ \t]*$/my, text, end) ?? matchAt(/(?<=^[ \t]*`+)(?!\w)/my, text, end);
    if (!hasOwnLine || isAtEdge !== undefined) return run;
    first ??= run;
  }
  scans.left--;
  return first;
}

function writeCode(code: string, syntax: Syntax): void {
  if (syntax.writeCode === undefined) syntax.out.write(code);
  else syntax.writeCode(code);
}

/** `startsLine` is false for the text after a closing fence. */
function writeLines(text: string, syntax: Syntax, startsLine: boolean): void {
  const { out } = syntax;
  const lines = text.split('\n');
  const writeItem = (line: string, mark: RegExp): void => {
    const [prefix = ''] = mark.exec(line) ?? [];
    out.write(prefix);
    writeInline(line.slice(prefix.length), syntax);
  };
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i] ?? '';
    if (i > 0) out.write('\n');
    const type = (['quote', 'bullet', 'number'] as const).find((each) =>
      LINE_MARKERS[each].test(line),
    );
    const heading = syntax.isMarkdown ? HEADING_MARKER.exec(line)?.[0] : undefined;
    if (i === 0 && !startsLine) writeInline(line, syntax);
    else if (heading !== undefined) {
      out.write(heading);
      out.within({ type: 'bold' }, () => writeInline(line.slice(heading.length), syntax));
    } else if (type !== undefined)
      out.within({ type }, () => {
        writeItem(line, LINE_MARKERS[type]);
        while (type === 'quote' && LINE_MARKERS.quote.test(lines[i + 1] ?? '')) {
          out.write('\n');
          writeItem(lines[++i] ?? '', LINE_MARKERS.quote);
        }
      });
    else if (syntax.writeLine?.(line, lines[i - 1] ?? '') !== true)
      writeInline(syntax.isMarkdown ? line.replace(MARKER_ESCAPE, '') : line, syntax);
  }
}

/** Plain text, or a function that writes formatted text. */
type Piece = string | (() => void);

interface DelimiterRun {
  /** The delimiter characters, without backslashes. Each one is removed from this string once it has been matched. */
  delimiters: string;
  readonly isTriple: boolean;
  readonly isEscaped: boolean;
  readonly from: number;
  readonly to: number;
}

class InlineParser {
  readonly #line: string;
  readonly #syntax: Syntax;
  readonly #pieces: Piece[] = [];
  readonly #openers: { readonly run: DelimiterRun; readonly piece: number }[] = [];

  constructor(line: string, syntax: Syntax) {
    this.#line = line;
    this.#syntax = syntax;
  }

  write(): void {
    const line = this.#line;
    let from = 0;
    for (let at = 0; at < line.length;) {
      const token = this.#codeAt(at) ?? this.#syntax.tokenAt(line, at) ?? this.#verbatimAt(at);
      const run = token === undefined ? matchAt(DELIMITERS, line, at)?.[0] : undefined;
      if (token === undefined && run === undefined) {
        // Tokens never start in the middle of an ASCII word.
        at += matchAt(/[a-z\d]+/iy, line, at)?.[0].length ?? 1;
        continue;
      }
      this.#pieces.push(line.slice(from, at));
      if (token === undefined) this.#addRun(run ?? '', at);
      else this.#pieces.push(token.write);
      at += token?.length ?? run?.length ?? 1;
      from = at;
    }
    this.#writePieces([...this.#pieces, line.slice(from)]);
  }

  #writePieces(pieces: readonly Piece[]): void {
    const { out, writePlain } = this.#syntax;
    for (const piece of pieces)
      if (typeof piece !== 'string') piece();
      else if (writePlain === undefined) out.write(piece);
      else writePlain(piece);
  }

  #codeAt(at: number): Token | undefined {
    const { out, isMarkdown } = this.#syntax;
    const isEscaped = isMarkdown && this.#line.charAt(at) === '\\';
    const [span, delimiter = '', code = ''] =
      matchAt(isEscaped ? ESCAPED_CODE_SPAN : CODE_SPAN, this.#line, at) ?? [];
    if (span === undefined || code.trim() === '') return undefined;
    const ticks = delimiter.replaceAll('\\', '');
    const write = (): void =>
      isEscaped
        ? out.write(ticks + code + ticks)
        : out.within({ type: 'code' }, () => writeCode(code, this.#syntax), ticks);
    return { length: span.length, write };
  }

  #verbatimAt(at: number): Token | undefined {
    const { writeUrl = (url: string): void => this.#writePieces([url]) } = this.#syntax;
    const name = matchAt(DUNDER, this.#line, at)?.[0];
    if (name !== undefined) return { length: name.length, write: () => this.#writePieces([name]) };
    const start = matchAt(URL_START, this.#line, at)?.[0];
    if (start === undefined) return undefined;
    const closers = this.#openers.map(({ run }) => run.delimiters);
    const url = this.#line.slice(at, findLinkEnd(this.#line, at + start.length, closers));
    return { length: url.length, write: () => writeUrl(url) };
  }

  #addRun(source: string, from: number): void {
    const { isMarkdown, hasSlackStyles = false } = this.#syntax;
    const delimiters = source.replaceAll('\\', '');
    const isEscaped = delimiters !== source;
    const isTriple = isMarkdown && /^(?:\*{3}|_{3})$/.test(delimiters);
    const run = { delimiters, isTriple, isEscaped, from, to: from + source.length };
    const isInMarkdown = delimiters === '~' ? hasSlackStyles : delimiters in MARKDOWN;
    const isKnown = isMarkdown ? isTriple || isInMarkdown : source in MRKDWN;
    const { canOpen, canClose } = getFlanking(this.#line, run);
    if (isKnown && canClose) while (run.delimiters !== '' && this.#close(run));
    const isUnused = run.delimiters === delimiters;
    this.#pieces.push(isUnused ? source : run.delimiters);
    if (!isKnown || !canOpen || !isUnused) return;
    if (this.#openers.push({ run, piece: this.#pieces.length - 1 }) > OPENERS_MAX)
      this.#openers.shift();
  }

  /** Pairs the run with the nearest matching opener. Returns false if there is none. */
  #close(closer: DelimiterRun): boolean {
    const index = this.#openers.findLastIndex(({ run }) => isPair(this.#line, run, closer));
    const opener = this.#openers[index];
    if (opener === undefined) return false;
    const { run, piece } = opener;
    const { out, isMarkdown, hasSlackStyles = false } = this.#syntax;
    const size = Math.min(run.delimiters.length, closer.delimiters.length, run.isEscaped ? 3 : 2);
    const delimiter = closer.delimiters.slice(0, size);
    const inner = this.#pieces.splice(piece + 1);
    const isSlackStyle = hasSlackStyles && size === 1 && !run.isTriple && !closer.isTriple;
    const type = (isMarkdown && !isSlackStyle ? MARKDOWN : MRKDWN)[delimiter] ?? '';
    run.delimiters = run.delimiters.slice(size);
    closer.delimiters = closer.delimiters.slice(size);
    this.#pieces[piece] = run.delimiters;
    this.#openers.length = run.delimiters === '' ? index : index + 1;
    // This is the only place where a backslash acts as an escape character: it suppresses the formatting.
    this.#pieces.push(() =>
      run.isEscaped
        ? this.#writePieces([delimiter, ...inner, delimiter])
        : out.within({ type }, () => this.#writePieces(inner), delimiter),
    );
    return true;
  }
}

function getFlanking(line: string, run: DelimiterRun): { canOpen: boolean; canClose: boolean } {
  const before = line.slice(Math.max(0, run.from - 4), run.from);
  const after = line.slice(run.to, run.to + 2);
  const [left, right] = [before.slice(-1), after.charAt(0)];
  // Single delimiters require a word boundary in every script, so that 长*宽*高 is treated as multiplication.
  const needsBoundary = run.delimiters.length === 1 || !UNSPACED_SCRIPTS.test(left + right);
  const isEmoticon = left === right && /[-^;']/.test(left);
  const isDrive = run.isEscaped && /\b[a-z]:$/i.test(before);
  return {
    canOpen:
      /^(?!\/[\s\d])[^\s)\]},;]/.test(after) &&
      !(isEmoticon || isDrive || (needsBoundary && JOINS_BEFORE.test(before))),
    canClose: /[^\s([{]/.test(left) && !(isEmoticon || (needsBoundary && JOINS_AFTER.test(after))),
  };
}

function isPair(line: string, opener: DelimiterRun, closer: DelimiterRun): boolean {
  if (opener.delimiters.charAt(0) !== closer.delimiters.charAt(0)) return false;
  if (closer.isEscaped && !opener.isEscaped) return false;
  const maySplit = !opener.isEscaped && (opener.isTriple || closer.isTriple);
  const isGlob = line.charAt(opener.to) === '/' && line.charAt(closer.from - 1) === '/';
  return (
    (maySplit || opener.delimiters === closer.delimiters) &&
    !isGlob &&
    NOT_PUNCTUATION.test(line.slice(opener.to, Math.min(closer.from, opener.to + 40)))
  );
}
