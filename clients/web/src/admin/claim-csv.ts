/** Formats invitation links as CSV, with the same columns as `parley import --links`. */

interface ClaimLink {
  readonly username: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly code: string;
}

/** Without a byte order mark, Excel reads UTF-8 as the regional code page. */
const HEADER = '\ufeffusername,name,link,email\r\n';
/** Matches the prefixes that make a spreadsheet treat a cell as a formula. */
const FORMULA = /^\s*[=+\-@\t\r]/;

export function formatClaimCsv(links: readonly ClaimLink[], site: string): string {
  const lines = links.map(({ username, displayName = '', email = '', code }) => {
    const url = new URL(`/?${new URLSearchParams({ invite: code, username }).toString()}`, site);
    return `${[username, displayName, url.href, email].map(escapeCell).join(',')}\r\n`;
  });
  return HEADER + lines.join('');
}

function escapeCell(text: string): string {
  return `"${(FORMULA.test(text) ? `'${text}` : text).replaceAll('"', '""')}"`;
}
