/**
 * Finds web and mail addresses in a text. What begins with http:// or https:// ends where its sentence goes on:
 * at a bracket that was opened before it, at the punctuation of scripts that write without spaces, and before
 * the marks that end a sentence. The caller can add the addresses without a scheme, which
 * short-links.ts finds. Any other scheme stays text.
 */

export interface LinkMatch {
  readonly from: number;
  readonly to: number;
  readonly href: string;
}

export type LinkFinder = (text: string) => LinkMatch[];

/** Matches the host, then everything up to a space or a punctuation mark that cannot appear unescaped in a URL. */
const LINK =
  /\bhttps?:\/\/(?:[\p{L}\p{M}\p{N}._~%:@-]|\[[\da-f:.]+\])+(?:[/?#][^\s<>"“”„«»\u3000-\u3003\u3008-\u3011\u3014-\u301f\uff01-\uff0f\uff1a-\uff20\uff3b-\uff40\uff5b-\uff65]*)?/giu;
/** Trailing punctuation that ends the sentence rather than the URL. */
const TRAILING = /[.,;:!?'’…،؛؟।]/u;
const CLOSING: Readonly<Record<string, string>> = { ')': '(', ']': '[', '}': '{' };
/** Top-level domains never mix writing systems, so anything after the Latin letters is part of the surrounding sentence. */
const HOST_AND_WORDS = /^(https?:\/\/[^/?#]*\.[a-z]{2,})[^\p{ASCII}][^./?#]*(?:[/?#]|$)/iu;
/** Hiragana right after an ASCII address is a Japanese particle, unless more of the address follows. */
const ADDRESS_AND_PARTICLE = /^(\p{ASCII}*[a-z\d])\p{sc=Hiragana}[^./?#=&]*$/iu;

export function findLinks(text: string, findShort?: LinkFinder): LinkMatch[] {
  const links: LinkMatch[] = [];
  for (const match of text.matchAll(LINK)) {
    const address = trimAddress(match[0]);
    // A table escapes the pipes in its cells.
    const href = toSafeHref(address.replaceAll('\\|', '|'));
    if (href !== undefined)
      links.push({ from: match.index, to: match.index + address.length, href });
  }
  // Both lists are in text order.
  let next = 0;
  const short = (findShort?.(text) ?? []).filter(({ from, to }) => {
    while ((links[next]?.to ?? Infinity) <= from) next++;
    return to <= (links[next]?.from ?? Infinity);
  });
  return [...links, ...short].toSorted((a, b) => a.from - b.from);
}

function trimAddress(found: string): string {
  const address = (HOST_AND_WORDS.exec(found) ?? ADDRESS_AND_PARTICLE.exec(found))?.[1] ?? found;
  let end = findUnmatchedBracket(address);
  while (TRAILING.test(address.charAt(end - 1))) end--;
  return address.slice(0, end);
}

/** An unmatched closing bracket belongs to an opening bracket that comes before the URL, so it marks the end of the URL. */
function findUnmatchedBracket(address: string): number {
  const open: string[] = [];
  for (let i = 0; i < address.length; i++) {
    const character = address.charAt(i);
    const opening = CLOSING[character];
    if (opening === undefined) {
      if ('([{'.includes(character)) open.push(character);
    } else if (open.pop() !== opening) return i;
  }
  return address.length;
}

/** Returns undefined if the URL does not point to a web page. */
export function toSafeHref(address: string): string | undefined {
  if (!URL.canParse(address)) return undefined;
  const url = new URL(address);
  return url.protocol === 'https:' || url.protocol === 'http:' ? url.href : undefined;
}
