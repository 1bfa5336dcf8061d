/** Formats invitation links as CSV, with the same columns as `parley import --links`. */
import { CSV_BOM, formatCsvLine } from '@parley/sdk/portable/text/csv';

interface ClaimLink {
  readonly username: string;
  readonly displayName?: string;
  readonly email?: string;
  readonly code: string;
}

export function formatClaimCsv(links: readonly ClaimLink[], site: string): string {
  const lines = links.map(({ username, displayName = '', email = '', code }) => {
    const url = new URL(`/?${new URLSearchParams({ invite: code, username }).toString()}`, site);
    return formatCsvLine([username, displayName, url.href, email]);
  });
  return `${CSV_BOM}username,name,link,email\r\n${lines.join('')}`;
}
