/** Writes the inline content of one message's Markdown: emphasis, code, links and images. */
import type { Token } from 'markdown-it';
import type { TextWriter } from './text-writer.ts';

const STYLES: Readonly<Record<string, string>> = {
  strong_open: 'bold',
  em_open: 'italic',
  s_open: 'strike',
  link_open: 'link',
  image: 'link',
};
/** Each reference repeats its definition's URL, so many references could exceed the message size limit. */
const REFERENCE_UNITS_MAX = 8_000;

interface SpanOptions {
  /** The formats that already apply, and so need no entity. */
  readonly styles?: readonly string[];
  readonly lineBreak?: string;
  readonly isCell?: boolean;
}

export class SpanWriter {
  #referenceUnits = 0;

  write(out: TextWriter, inline: Token | undefined, options: SpanOptions): void {
    this.#writeUntilClosed(out, (inline?.children ?? []).values(), options);
  }

  #writeUntilClosed(out: TextWriter, tokens: Iterator<Token>, options: SpanOptions): void {
    const { styles = [] } = options;
    // A repeated format is skipped, which also limits the recursion.
    let skipped = 0;
    for (let next = tokens.next(); !next.done; next = tokens.next()) {
      const token = next.value;
      const type = STYLES[token.type];
      if (token.nesting < 0) {
        if (skipped-- === 0) return;
      } else if (type === undefined) writeText(out, token, options);
      else if (styles.includes(type)) {
        skipped += token.nesting;
        if (token.children !== null) this.write(out, token, options);
      } else {
        const inner = token.children?.values() ?? tokens;
        const write = (): void =>
          this.#writeUntilClosed(out, inner, { ...options, styles: [...styles, type] });
        if (type === 'link') this.#writeLink(out, token, write);
        else out.within({ type }, write);
      }
    }
  }

  #writeLink(out: TextWriter, link: Token, writeLabel: () => void): void {
    const url = String(link.attrGet('href') ?? link.attrGet('src'));
    const title = String(link.attrGet('title') ?? '').replace(/[\p{Cc}|]/gu, ' ');
    if (link.meta?.['label'] !== undefined) {
      this.#referenceUnits += url.length + title.length;
      if (this.#referenceUnits > REFERENCE_UNITS_MAX) return writeLabel();
    }
    // A link without a target, as in `[label]()`, has no entity.
    if (url === '') return writeLabel();
    out.within({ type: 'link', url }, () => {
      const { length } = out;
      writeLabel();
      if (out.length === length) out.write(url);
    });
    if (title !== '') out.write(` (${title})`);
  }
}

function writeText(
  out: TextWriter,
  { type, content, markup }: Token,
  { lineBreak = ' ', isCell }: SpanOptions,
): void {
  if (type === 'softbreak' || type === 'hardbreak') out.write(lineBreak);
  else if (type === 'code_inline') out.within({ type: 'code' }, () => out.write(content));
  // Models break lines in a cell with `<br>`, but a row is a single line.
  else if (type === 'break_tag' && isCell) out.write(' ');
  else if (type !== 'text_special') out.write(content.replaceAll('\n', lineBreak));
  // Clients divide a row at its unescaped pipes.
  else if (isCell && content === '|') out.write('\\|');
  // A message cannot contain most control characters, so `&#13;` stays as written.
  else out.write(/\p{Cc}/u.test(content) ? markup : content);
}
