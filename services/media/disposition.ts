/** Tells browsers whether to display or save a file, and under which name. */

/** Older clients use the plain ASCII name, and all other clients use the UTF-8 name (RFC 6266 §5). */
export function formatDisposition(name: string, isInline: boolean): string {
  const how = isInline ? 'inline' : 'attachment';
  if (name === '') return how;
  const plain = name.replaceAll(/[^\x20-\x7e]|["\\%]/g, '_');
  const whole = encodeURIComponent(name).replaceAll(
    /['()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`,
  );
  return `${how}; filename="${plain}"; filename*=UTF-8''${whole}`;
}
