/** Extracts a page's metadata for a link preview. */
import { decodeBuffer } from 'encoding-sniffer';
import { Parser } from 'htmlparser2';
import { isBlank, truncate } from '../../core/portable/text/text-cleanup.ts';

export interface PageMetadata {
  /** Empty if the page does not have a title. */
  readonly title: string;
  readonly description: string;
  /** Absolute URLs, best first. */
  readonly pictures: readonly string[];
  /** The absolute URL to which a `<meta http-equiv="refresh">` redirects. */
  readonly refreshUrl?: string;
}

interface Page {
  /** May be truncated. */
  readonly html: Buffer;
  /** The final URL of the response. URLs in the page are relative to it. */
  readonly url: string;
  readonly contentType: string;
}

interface Icon {
  readonly href: string;
  readonly side: number;
}

const TITLE_MAX = 300;
const DESCRIPTION_MAX = 500;
const TITLES = ['og:title', 'twitter:title'];
const DESCRIPTIONS = ['og:description', 'twitter:description', 'description'];
const PICTURES = [
  'og:image:secure_url',
  'og:image',
  'og:image:url',
  'twitter:image',
  'twitter:image:src',
];
/** Smaller icons are meant for browser tabs. */
const ICON_SIDE_MIN = 48;
const TOUCH_ICON_SIDE = 180;
/** The number of characters to parse before checking again whether all metadata has been found. */
const STEP = 64 * 1024;
/** The HTML standard's prescan reads 1,024 bytes, but browsers also obey a later declaration. */
const PRESCAN_BYTES = 64 * 1024;
const CHARSET = /charset\s*=\s*["']?([^\s"';,]+)/i;
const REFRESH = /^\s*[\d.]+[\s;,]+(?:url\s*=\s*)?["']?([^"']+)/i;
/** Whitespace, control characters and bidirectional formatting characters. */
const UNFIT = /[\s\p{Cc}\u202a-\u202e\u2066-\u2069]+/gu;

export function extractMetadata({ html, url, contentType }: Page): PageMetadata {
  const head = parseHead(decodePage(html, contentType));
  const base = resolveUrl(head.base, url) ?? url;
  const icons = head.icons.toSorted((a, b) => b.side - a.side).map(({ href }) => href);
  const pictures = [...head.getValues(PICTURES), ...icons].flatMap(
    (href) => resolveUrl(href, base) ?? [],
  );
  const refreshUrl = resolveUrl(head.refresh, base);
  const titles = [...head.getValues(TITLES), head.title].map((title) =>
    toPreviewText(title, TITLE_MAX),
  );
  return {
    ...(refreshUrl === undefined ? {} : { refreshUrl }),
    title: titles.find((title) => title !== '') ?? '',
    description: toPreviewText(head.getValues(DESCRIPTIONS)[0] ?? '', DESCRIPTION_MAX),
    pictures: [...new Set(pictures)],
  };
}

function decodePage(html: Buffer, contentType: string): string {
  const [, label] = CHARSET.exec(contentType) ?? [];
  const transport = label === undefined ? {} : { transportLayerEncodingLabel: label };
  try {
    return decodeBuffer(html, { ...transport, defaultEncoding: 'utf-8', maxBytes: PRESCAN_BYTES });
  } catch {
    // TextDecoder rejects the `replacement` encoding, in which browsers do not display any text.
    return '';
  }
}

/** Omits text with invalid bytes, which means that the page does not declare its real encoding. */
function toPreviewText(text: string, codePointsMax: number): string {
  return text.includes('\ufffd') ? '' : toSingleLine(text, codePointsMax);
}

function parseHead(text: string): HeadParser {
  const head = new HeadParser();
  const parser = new Parser(head);
  for (let at = 0; at < text.length && !head.isKnown; at += STEP)
    parser.write(text.slice(at, at + STEP));
  parser.end();
  return head;
}

/** Returns the text as a single line, or '' if it has no visible characters. */
export function toSingleLine(text: string, codePointsMax: number): string {
  const line = text.replace(UNFIT, ' ').trim();
  return isBlank(line) ? '' : truncate(line, codePointsMax, '…');
}

/** Handles parser events. If a page specifies a value twice, the first one wins. */
class HeadParser {
  base = '';
  title = '';
  refresh = '';
  readonly icons: Icon[] = [];
  readonly #metaValues = new Map<string, string>();
  #isInBody = false;
  #titleCount = 0;
  #isInTitle = false;
  #svgDepth = 0;

  /** Some pages have additional metadata after the `<head>` element. */
  get isKnown(): boolean {
    return (
      this.#isInBody && !this.#isInTitle && (this.title !== '' || this.#metaValues.has('og:title'))
    );
  }

  getValues(names: readonly string[]): string[] {
    return names.flatMap((name) => this.#metaValues.get(name) ?? []);
  }

  onopentag(name: string, attributes: Readonly<Record<string, string>>): void {
    if (name === 'meta') this.#onMetaTag(attributes);
    else if (name === 'link') this.#onLinkTag(attributes);
    else if (name === 'base') this.base ||= attributes['href'] ?? '';
    else if (name === 'body') this.#isInBody = true;
    else if (name === 'svg') this.#svgDepth++;
    // SVG elements can have `<title>` tags too.
    else if (name === 'title') this.#isInTitle = this.#svgDepth === 0 && this.#titleCount++ === 0;
  }

  ontext(text: string): void {
    if (this.#isInTitle) this.title += text;
  }

  onclosetag(name: string): void {
    if (name === 'title') this.#isInTitle = false;
    else if (name === 'svg') this.#svgDepth--;
  }

  #onMetaTag(attributes: Readonly<Record<string, string>>): void {
    const { property = '', name = '', content = '' } = attributes;
    const header = attributes['http-equiv']?.toLowerCase();
    if (header === 'refresh') this.refresh ||= REFRESH.exec(content)?.[1] ?? '';
    if (content.trim() === '') return;
    // A tag may have both attributes, and `property` can contain a list of values.
    for (const key of `${property} ${name}`.toLowerCase().split(/\s+/))
      if (!this.#metaValues.has(key)) this.#metaValues.set(key, content);
  }

  #onLinkTag({
    rel = '',
    href = '',
    sizes = '',
    type = '',
  }: Readonly<Record<string, string>>): void {
    const kinds = rel.toLowerCase().split(/\s+/);
    const isTouch = kinds.some((kind) => kind.startsWith('apple-touch-icon'));
    if (!isTouch && !kinds.includes('icon')) return;
    if (href === '' || /svg|x-icon/.test(type) || /\.(svg|ico)(\?|$)/i.test(href)) return;
    const side = Number.parseInt(sizes, 10) || (isTouch ? TOUCH_ICON_SIDE : 0);
    if (side >= ICON_SIDE_MIN) this.icons.push({ href, side });
  }
}

function resolveUrl(href: string, base: string): string | undefined {
  if (href === '' || !URL.canParse(href.trim(), base)) return undefined;
  const url = new URL(href.trim(), base);
  return url.protocol === 'https:' || url.protocol === 'http:' ? url.href : undefined;
}
