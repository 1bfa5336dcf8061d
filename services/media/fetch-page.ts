/** Fetches a page and its image for a link preview. A failed fetch is not an error: the link is shown without a preview. */
import { promisify } from 'node:util';
import { brotliDecompress, constants, unzip } from 'node:zlib';
import { ParleyError } from '../../core/errors.ts';
import type { PublicResponse, PublicRequest } from '../../platform/outbound/public-fetch.ts';
import { toSingleLine, type PageMetadata, extractMetadata } from './page-metadata.ts';

/** An image re-encoded as WebP. */
export interface PreviewImage {
  readonly bytes: Uint8Array;
  readonly width: number;
  readonly height: number;
  /** A tiny version of the image, also in WebP. */
  readonly preview: Uint8Array;
}

export interface FetchedPage extends Pick<PageMetadata, 'title' | 'description'> {
  readonly picture: PreviewImage | undefined;
}

export interface FetchPageDependencies {
  /** Only connects to public addresses, unless the operator has allowed private ones. */
  readonly fetch: (request: PublicRequest) => Promise<PublicResponse>;
  /** Resolves to undefined if the bytes are not an image. */
  readonly resizeImage: (bytes: Uint8Array) => Promise<PreviewImage | undefined>;
}

const DEADLINE_MS = 3000;
const REDIRECTS_MAX = 3;
const PAGE_BYTES_MAX = 1024 * 1024;
const DECOMPRESSED_BYTES_MAX = 8 * PAGE_BYTES_MAX;
const PICTURE_BYTES_MAX = 8 * 1024 * 1024;
/** The number of candidate images to try per page. */
const PICTURES_TRIED = 2;
const NAME_MAX = 100;
const USER_AGENT = 'Mozilla/5.0 (compatible; Parley; link cards)';
const PAGE = /^(text\/html|application\/xhtml\+xml)\b/i;
/** Browsers detect HTML by its first tag if the type is missing or unknown (MIME Sniffing Standard §7). */
const UNKNOWN_TYPE = /^(?:$|\*\/\*|(?:unknown|application)\/unknown)/i;
const HTML_START = /^\s*<(?:!doctype html|html|head|title|!--)/i;
const PICTURE = /^image\/(jpeg|png|webp|gif|avif)\b/i;

/** Returns undefined if there is no response or the response does not contain any metadata. */
export async function fetchPage(
  url: string,
  deps: FetchPageDependencies,
): Promise<FetchedPage | undefined> {
  let facts = await fetchMetadata(deps, url);
  // Link shorteners and pages that have moved redirect through an untitled page.
  if (facts?.title === '' && facts.refreshUrl !== undefined)
    facts = await fetchMetadata(deps, facts.refreshUrl);
  if (facts === undefined || facts.title === '') return undefined;
  const { title, description, pictures } = facts;
  for (const picture of pictures.slice(0, PICTURES_TRIED)) {
    const found = await tryFetch(deps, picture, PICTURE_BYTES_MAX, 'image/*');
    const made =
      found === undefined || found.isCut
        ? undefined
        : await deps.resizeImage(found.body).catch(ignoreFetchError);
    if (made !== undefined) return { title, description, picture: made };
  }
  return { title, description, picture: undefined };
}

async function fetchMetadata(
  deps: FetchPageDependencies,
  link: string,
): Promise<PageMetadata | undefined> {
  const answer = await tryFetch(deps, link, PAGE_BYTES_MAX, 'text/html,application/xhtml+xml');
  const html = answer && (await decompress(answer));
  if (answer === undefined || html === undefined) return undefined;
  const { url, headers } = answer;
  const contentType = headers['content-type'] ?? '';
  const isSniffed =
    UNKNOWN_TYPE.test(contentType) && HTML_START.test(html.toString('utf8', 0, 512));
  if (isSniffed || PAGE.test(contentType)) return extractMetadata({ html, url, contentType });
  const nothing = { title: '', description: '', pictures: [] };
  // For a direct link to an image, use the image itself as the preview.
  return PICTURE.test(contentType)
    ? { ...nothing, title: getNameFromUrl(url), pictures: [url] }
    : nothing;
}

/**
 * Some servers compress the response even if the request did not ask for it. Returns undefined if the body is corrupt
 * or too large.
 */
async function decompress({ headers, body }: PublicResponse): Promise<Buffer | undefined> {
  const coding = headers['content-encoding']?.toLowerCase() ?? '';
  if (!/^(?:(?:x-)?gzip|deflate|br)$/.test(coding)) return body;
  const isBrotli = coding === 'br';
  const inflate = isBrotli ? promisify(brotliDecompress) : promisify(unzip);
  return inflate(body, {
    maxOutputLength: DECOMPRESSED_BYTES_MAX,
    // The body may be truncated.
    finishFlush: isBrotli ? constants.BROTLI_OPERATION_FLUSH : constants.Z_SYNC_FLUSH,
  }).then(
    (html) => html.subarray(0, PAGE_BYTES_MAX),
    () => undefined,
  );
}

function getNameFromUrl(url: string): string {
  const { pathname, host } = new URL(url);
  const last = pathname.split('/').at(-1) ?? '';
  try {
    return toSingleLine(decodeURIComponent(last), NAME_MAX) || host;
  } catch {
    return host;
  }
}

async function tryFetch(
  { fetch }: FetchPageDependencies,
  url: string,
  bytesMax: number,
  accept: string,
): Promise<PublicResponse | undefined> {
  const headers = { 'user-agent': USER_AGENT, accept };
  const limits = { bytesMax, deadlineMs: DEADLINE_MS, redirectsMax: REDIRECTS_MAX };
  const answer = await fetch({ url, method: 'GET', headers, ...limits }).catch(ignoreFetchError);
  return answer?.status === 200 || answer?.status === 203 ? answer : undefined;
}

/** Ignores rejected requests and unreachable hosts. Any other error is a bug in our code. */
function ignoreFetchError(thrown: unknown): undefined {
  if (!(thrown instanceof ParleyError)) throw thrown;
}
