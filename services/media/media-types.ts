/** Determines a file's type, and whether a browser may display it. */
import { fieldError } from '../../core/errors.ts';
import { MEDIA_KINDS } from '../../core/rules/field-limits.ts';

export type MediaKind = 'image' | 'video' | 'audio' | 'file';

const MIME = /^[a-z0-9][a-z0-9!#$&^_.+-]{0,62}\/[a-z0-9][a-z0-9!#$&^_.+-]{0,126}$/;
/** Types that browsers can display natively. Unlike SVG, HTML, XML and PDF, they cannot run scripts. */
const SHOWN =
  /^(image\/(png|jpeg|gif|webp|avif|bmp)|video\/(mp4|webm|ogg|quicktime)|audio\/(mpeg|mp4|aac|ogg|webm|wav|flac|x-m4a))$/;

/** Returns the type in lowercase, without parameters. Throws BAD_FIELD if it is invalid. */
export function parseMimeType(text: string): string {
  const type = (text.split(';')[0] ?? '').trim().toLowerCase();
  if (type === '') return 'application/octet-stream';
  if (!MIME.test(type))
    throw fieldError('mimeType', 'mimeType must be a MIME type such as image/png');
  return type;
}

/** Throws BAD_FIELD if the given kind is invalid. */
export function resolveKind(given: string, mimeType: string): MediaKind {
  const natural = MEDIA_KINDS.find((kind) => mimeType.startsWith(`${kind}/`)) ?? 'file';
  if (given === '' || given === natural) return natural;
  if (given === 'file') return 'file';
  throw fieldError('kind', `kind must be ${natural} or file for ${mimeType}`);
}

/** A file keeps its location only if its uploader chose the kind `file`. */
export function keepsLocation(file: {
  readonly kind: string;
  readonly isKindInferred?: boolean;
}): boolean {
  return file.kind === 'file' && file.isKindInferred !== true;
}

export function isAllowed(mimeType: string, patterns: readonly string[]): boolean {
  return patterns.some(
    (pattern) =>
      pattern === '*' ||
      pattern === mimeType ||
      (pattern.endsWith('/*') && mimeType.startsWith(pattern.slice(0, -1))),
  );
}

/** Returns the content type to serve a file with, and whether it is displayed inline or downloaded. */
export function getServedType(file: { readonly mimeType: string; readonly encrypted: boolean }): {
  readonly mimeType: string;
  readonly isInline: boolean;
} {
  return !file.encrypted && SHOWN.test(file.mimeType)
    ? { mimeType: file.mimeType, isInline: true }
    : { mimeType: 'application/octet-stream', isInline: false };
}
