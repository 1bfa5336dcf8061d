/**
 * Finds web addresses in text, and decides where each one ends and its sentence continues. The server and all clients
 * use this rule.
 */

export interface LinkMatch {
  readonly from: number;
  readonly to: number;
  readonly href: string;
}

export type LinkFinder = (text: string) => LinkMatch[];

const SCHEME = /\bhttps?:\/\//gi;
const HOST = /(?:[\p{L}\p{M}\p{N}._~%:@-]|\[[\da-f:.]+\]){0,512}/iuy;
/** Top-level domains never mix writing systems, so anything after the Latin letters is part of the sentence. */
const HOST_AND_WORDS = /^(.*(?:\.[a-z]{2,}|[.:]\d+)|localhost)[^\0-~][^.]*\.*$/i;
/** Spaces, quotation marks, direction marks and East Asian punctuation cannot appear unescaped in a URL. */
const STOP =
  /[\s<>"`”„»›\p{Pi}\p{Bidi_C}\u200b]|(?=[\u3000-\u301f\uff00-\uff65])[\p{P}\p{S}]|(?<![\0-~])https?:/uy;
/**
 * Matches where the sentence continues directly after an ASCII address: at punctuation, an emoji, or a Japanese
 * or Korean particle. Other East Asian text also continues it, except where addresses have names: in the title of an
 * article, a tag, a search term or a fragment. After a slash, only punctuation and common particles do.
 * A file extension or another part of the address after that text shows that the text belongs to the address.
 */
const SENTENCE =
  /(?:(?<=[^\W_])(?:(?![’–·・])[\p{P}\p{S}]|\p{sc=Hira}|(?:에서?|[을를]|으?로|입니다)(?!\p{L}))|(?<=\/)を|(?<!(?:\/(?:wiki|w|item|tags?|topics?|categor(?:y|ies))\/|[?&](?:q|query|wd|keyword)=)[^/&]{0,200}|#[\w.-]{1,200})(?:(?<=[^\W_][,;!?(]?)[・\p{sc=Han}\p{sc=Kana}\p{sc=Hang}]|(?<=\/)(?:[\p{P}\p{S}]|です|にあ|(?:에서?|[을를]|으?로|입니다)(?!\p{L}))))(?![\p{L}\p{N})_-]*(?:\.\w|[/#=&]|\?\w))/uy;
/** Trailing punctuation ends the sentence rather than the URL. */
const TRAILING = /[.,;:!?('’…،؛؟।॥]/;
/** Delimiters inside a path, as in `/_static_/` or `/__init__.py`, do not close emphasis. */
const CLOSES = /[*_~]{1,6}(?![./?]?[\w*~=&#%+-])/y;
const BRACKETS = '([{)]}';

/** Finds the addresses that start with `http://` or `https://`. `findShort` adds those that have no scheme. */
export function findLinks(text: string, findShort?: LinkFinder): LinkMatch[] {
  const links: LinkMatch[] = [];
  let to = 0;
  for (const { index: from, 0: scheme } of text.matchAll(SCHEME)) {
    if (from < to) continue;
    to = findLinkEnd(text, from + scheme.length);
    // A table escapes the pipes in its cells.
    const href = toSafeHref(text.slice(from, to).replaceAll('\\|', '|'));
    if (href !== undefined) links.push({ from, to, href });
  }
  // Both lists are in text order.
  let next = 0;
  const short = (findShort?.(text) ?? []).filter((link) => {
    while ((links[next]?.to ?? Infinity) <= link.from) next++;
    return link.to <= (links[next]?.from ?? Infinity);
  });
  return [...links, ...short].toSorted((a, b) => a.from - b.from);
}

/**
 * Returns the end of the address whose host starts at `from`. In markup, `closers` lists the open emphasis delimiters,
 * which end the address unless more of it follows.
 */
export function findLinkEnd(text: string, from: number, closers: readonly string[] = []): number {
  const isAt = (sticky: RegExp, at: number): boolean => {
    sticky.lastIndex = at;
    return sticky.test(text);
  };
  isAt(HOST, from);
  const host = text.slice(from, HOST.lastIndex);
  const hostEnd = from + (HOST_AND_WORDS.exec(host)?.[1] ?? host).length;
  const limit = host && /[/?#]/.test(text.charAt(hostEnd)) ? text.length : hostEnd;
  const open: number[] = [];
  let isAscii = true;
  let end = from;
  for (; end < limit; end++) {
    if (closers.some((closer) => text.startsWith(closer, end)) && isAt(CLOSES, end)) break;
    if (end < hostEnd) continue;
    if (isAt(STOP, end)) break;
    if (isAscii && text.charCodeAt(end) > 127) {
      if (isAt(SENTENCE, end)) break;
      isAscii = false;
    }
    // An unmatched closing bracket belongs to an opening bracket before the address.
    const bracket = BRACKETS.indexOf(text.charAt(end));
    if (bracket > 2 && open.pop() !== bracket - 3) break;
    if (bracket >= 0 && bracket < 3) open.push(bracket);
  }
  while (end > from && TRAILING.test(text.charAt(end - 1))) end--;
  return end;
}

/** Returns undefined if the URL does not point to a web page. */
export function toSafeHref(address: string): string | undefined {
  if (!URL.canParse(address)) return undefined;
  const url = new URL(address);
  return url.protocol === 'https:' || url.protocol === 'http:' ? url.href : undefined;
}
