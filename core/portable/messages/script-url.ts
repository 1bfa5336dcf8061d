/** Recognizes the URLs that a browser would run as a script, or render as a page authored by the sender. */
const SCRIPT_URL = /^(javascript|vbscript|data|blob):/i;
/** Browsers ignore these characters anywhere in a URL scheme. */
const UNSEEN_IN_URL = /[\s\p{Cc}]+/gu;

export function isScriptUrl(url: string): boolean {
  return SCRIPT_URL.test(url.replace(UNSEEN_IN_URL, ''));
}
