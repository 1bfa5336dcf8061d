/** Parses the `host:port` addresses used in node lists. */

/** IPv6 addresses are enclosed in brackets in node lists. */
export function parseHost(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
}

export function parsePort(address: string): number {
  return Number(address.replace(/^.*:/, ''));
}
