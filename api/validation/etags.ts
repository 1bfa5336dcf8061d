/** Parses ETags in conditional requests (RFC 9110 §13.1): a single ETag, a list, or `*` to match any. */

const ENTITY_TAG = /(?:W\/)?"[^"]*"|[^,\s]+/g;
const ENCODING_SUFFIX = /(?<=\w)-(?:gzip|br|zstd)$/;

/**
 * Returns the version in each ETag, which may be unquoted. A compressing proxy marks an ETag as weak (nginx) or appends
 * its encoding (Caddy, Apache), and clients send the ETag back that way.
 */
export function parseEtags(header: string): readonly string[] {
  return splitEtags(header).map((tag) => tag.replace(ENCODING_SUFFIX, ''));
}

/** Whether an If-Match or If-None-Match header includes the version. */
export function matchesEtag(header: string, etag: string): boolean {
  return parseEtags(header).some((tag) => tag === '*' || tag === etag);
}

/** Like `matchesEtag`, for a file that has a separate ETag for each encoding. */
export function matchesFileEtag(header: string, etag: string): boolean {
  return splitEtags(header).some((tag) => tag === '*' || tag === etag);
}

function splitEtags(header: string): readonly string[] {
  const tags = header.match(ENTITY_TAG) ?? [];
  return tags.map((tag) => tag.replace(/^W\/(?=")/, '').replaceAll('"', ''));
}
