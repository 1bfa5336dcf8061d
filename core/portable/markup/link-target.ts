/** Decides which URLs converted text can link to. */

const URL_MAX = 2048;

export function encodeSpaces(url: string): string {
  return url.replace(/[\s\p{Cc}]/gu, encodeURIComponent);
}

export function isLinkable(url: string): boolean {
  return /^(?:https?|mailto|tel):/i.test(url) && url.length <= URL_MAX;
}
