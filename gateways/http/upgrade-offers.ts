/**
 * Some clients ask for a protocol upgrade with every request. For example, Java's HTTP client always offers h2c. We
 * ignore the upgrade and handle these as ordinary requests (RFC 9110 §7.8).
 */
import type { IncomingMessage } from 'node:http';

const OFFERS: ReadonlySet<string> = new Set(['upgrade', 'http2-settings']);

/**
 * Re-serializes the request without its upgrade headers. `head` contains the bytes after the headers: the body and
 * anything else that has arrived.
 */
export function withoutUpgrade(request: IncomingMessage, head: Buffer): Buffer {
  const { method = '', url = '', httpVersion, rawHeaders } = request;
  const lines = [`${method} ${url} HTTP/${httpVersion}`];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const [name = '', value = ''] = rawHeaders.slice(i, i + 2);
    const lowerName = name.toLowerCase();
    if (lowerName === 'connection') lines.push(`${name}: ${getOtherTokens(value)}`);
    else if (!OFFERS.has(lowerName)) lines.push(`${name}: ${value}`);
  }
  return Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]);
}

/** Returns the remaining tokens of the Connection header, such as `close`. */
function getOtherTokens(connection: string): string {
  const words = connection.split(',').map((word) => word.trim());
  return words.filter((word) => !OFFERS.has(word.toLowerCase())).join(', ');
}
