/** Decides which links in an export may receive the admin's Slack token. */

const FILE_ORIGIN = /^https:\/\/files(-origin)?\.slack(-gov)?\.com$/;

/** The token can also call Slack's API, so it goes only to the file hosts. `mockOrigin` replaces them unless it is ''. */
export function isSlackFileUrl(url: string, mockOrigin: string): boolean {
  const origin = URL.parse(url)?.origin ?? '';
  return mockOrigin === '' ? FILE_ORIGIN.test(origin) : origin === mockOrigin;
}
