/** Divides an answer that is too long for one message. */

/** The server counts code points, so this many UTF-16 units always fit. */
export const MARKDOWN_MAX = 8_000;
/** Leaves room to close a code block. */
const HEAD_MAX = MARKDOWN_MAX - 100;
const FENCE = /^( {0,8}(`{3,20}|~{3,20}))([^`]{0,50})$/;
/** The converter also accepts a fence after other text, such as a list marker. */
const BEFORE_FENCE = /^(?!\s*```)(?:(?!```).)+(?=`{3,}[\w#+-]*\s*$)/;
/** Such a line more often mentions a fence, or closes an unrecognized one, than opens a block. */
const PROSE_AND_BARE_FENCE = /^[-*+>\d.)\s]*[^-*+>\d.)\s`~].*```\s*$/;

/** Splits after a paragraph, line or word if possible. A code block continues in the second part. */
export function splitMarkdown(text: string): readonly [head: string, rest: string] {
  const window = text.slice(0, HEAD_MAX).replace(/[\uD800-\uDBFF]$/, '');
  const end = ['\n\n', '\n', ' ']
    .map((separator) => window.lastIndexOf(separator) + separator.length)
    .find((index) => index > HEAD_MAX / 2);
  const head = window.slice(0, end);
  const rest = text.slice(head.length);
  let open: RegExpExecArray | null = null;
  for (const line of head.split('\n')) {
    const fence = FENCE.exec(line.replace(BEFORE_FENCE, ''));
    if (open === null) open = PROSE_AND_BARE_FENCE.test(line) ? null : fence;
    else if (fence?.[2]?.startsWith(open[2] ?? '') && fence[3]?.trim() === '') open = null;
  }
  return open === null ? [head, rest] : [`${head.trimEnd()}\n${open[1]}`, `${open[0]}\n${rest}`];
}
