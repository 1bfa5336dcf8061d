/**
 * Determines the client address to attribute a request to before the user is known. This is the socket's peer address
 * or, if the peer is a trusted proxy, the address that the proxy saw. Anything in `X-Forwarded-For` to the left of the
 * first untrusted address could be forged.
 */
import type { IncomingMessage } from 'node:http';
import { BlockList, SocketAddress, isIP } from 'node:net';
import { invariant } from './invariant.ts';

const IPV6_GROUPS = 8;
/** A single customer usually controls all IPv6 addresses that share the first four groups. */
const NETWORK_GROUPS = 4;

export class ClientAddresses {
  readonly #trusted = new BlockList();

  /** Takes addresses and CIDR ranges, each of which must pass `isAddressRange`. */
  constructor(trustedProxies: readonly string[]) {
    for (const range of trustedProxies)
      invariant(addRange(this.#trusted, range), 'client-addresses.range-known');
  }

  /**
   * Returns an IPv4 address, the /64 network of an IPv6 address, or '' if the peer does not have an address. `peer`
   * comes from the socket, and `forwardedFor` contains all the `X-Forwarded-For` headers in order.
   */
  resolve(peer: string, forwardedFor: string): string {
    let address = normalizeAddress(peer);
    // Each trusted proxy appends the address that connected to it.
    const forwarded = forwardedFor === '' ? [] : forwardedFor.split(',');
    while (this.#isTrusted(address)) {
      const before = normalizeAddress(forwarded.pop() ?? '');
      if (before === '') break;
      address = before;
    }
    return isIP(address) === 6 ? toNetwork(address) : address;
  }

  resolveRequest(request: IncomingMessage): string {
    // If this header appears more than once, Node joins the values into one string.
    const forwardedFor = String(request.headers['x-forwarded-for'] ?? '');
    return this.resolve(request.socket.remoteAddress ?? '', forwardedFor);
  }

  #isTrusted(address: string): boolean {
    return address !== '' && this.#trusted.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');
  }
}

/** Returns true if the text is an IP address or a range such as `10.0.0.0/8` or `fd00::/8`. */
export function isAddressRange(text: string): boolean {
  return addRange(new BlockList(), text);
}

/** Returns false if `range` is not a valid address or range. */
function addRange(list: BlockList, range: string): boolean {
  const [, address = range, bits] = /^(.*)\/(\d{1,3})$/.exec(range) ?? [];
  const version = isIP(address);
  // Peers that connect as `::ffff:…` are treated as IPv4, so a range written in that form would never match.
  if (version === 0 || isIP(normalizeAddress(address)) !== version) return false;
  const family = version === 6 ? 'ipv6' : 'ipv4';
  try {
    if (bits === undefined) list.addAddress(normalizeAddress(address), family);
    else list.addSubnet(normalizeAddress(address), Number(bits), family);
    return true;
  } catch {
    return false;
  }
}

/**
 * Normalizes an address to its shortest form, converts IPv4-mapped addresses to IPv4, and strips the port that some
 * proxies add. Returns '' if the text is not an address.
 */
function normalizeAddress(text: string): string {
  const given = text.trim();
  const [, inBrackets, beforePort] = /^(?:\[([^\]]*)\]|([^:]*))(?::\d+)?$/.exec(given) ?? [];
  const address = inBrackets ?? beforePort ?? given;
  switch (isIP(address)) {
    case 4:
      return address;
    case 6: {
      const short = new SocketAddress({ address, family: 'ipv6' }).address;
      return /^::ffff:(\d+\.\d+\.\d+\.\d+)$/.exec(short)?.[1] ?? short;
    }
    default:
      return '';
  }
}

/** Returns the /64 network of an address, which must already be in its shortest form. */
function toNetwork(address: string): string {
  const [front = [], back = []] = address
    .split('::')
    .map((part) => part.split(':').filter(Boolean));
  const zeros = Array.from({ length: IPV6_GROUPS - front.length - back.length }, () => '0');
  return `${[...front, ...zeros, ...back].slice(0, NETWORK_GROUPS).join(':')}::/64`;
}
