/** Etags in conditional requests (RFC 9110 §13.1): a single etag, a list, or `*` for any. */

const ENTITY_TAG = /(?:W\/)?"[^"]*"|[^,\s]+/g;

/**
 * Returns the text between the quotes of each etag. Compressing proxies mark etags as weak and clients send them back
 * that way, but they denote the same version. Missing quotes are accepted.
 */
export function parseEtags(header: string): readonly string[] {
  const tags = header.match(ENTITY_TAG) ?? [];
  return tags.map((tag) => tag.replace(/^W\/(?=")/, '').replaceAll('"', ''));
}

/** Whether a client that sent this If-None-Match already has the version. */
export function matchesEtag(ifNoneMatch: string, etag: string): boolean {
  const tags = parseEtags(ifNoneMatch);
  return tags.includes('*') || tags.includes(etag);
}
