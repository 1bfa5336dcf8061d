/** Parses the addresses in PARLEY_TURN_URLS. */

/** Captures the scheme, host, port and transport (RFC 7065). */
export const TURN_URL: RegExp =
  /^(turns?):([A-Za-z0-9.-]+|\[[0-9A-Fa-f:]+\])(?::([1-9]\d{0,4}))?(?:\?transport=(udp|tcp))?$/;

export function isTurnUrl(text: string): boolean {
  const [, scheme, , port = 0, transport] = TURN_URL.exec(text) ?? [];
  return (
    Number(port) <= 65_535 && (scheme === 'turn' || (scheme === 'turns' && transport !== 'udp'))
  );
}
