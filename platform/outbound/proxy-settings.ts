/** Parses the outbound proxy's URL, and the host lists that select how each connection uses the proxy. */
import { BlockList, isIP } from 'node:net';
import { domainToASCII } from 'node:url';

/** Plain data, so that threads and child processes can receive it. `url` can contain a password. */
export interface ProxySettings {
  readonly url: string;
  readonly bypass: readonly string[];
  readonly publicHosts: readonly string[];
}

export interface ProxyAddress {
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  /** The Proxy-Authorization header, or an empty string. */
  readonly authorization: string;
}

type HostRule = (host: string, port: number) => boolean;

const HOST_NAME = /^[a-z\d_-]+(\.[a-z\d_-]+)*$/;
const HOST_NAME_LENGTH_MAX = 253;
const WITH_PORT = /^(\[.*\]|[^:]*):(\d{1,5})$/;

/** Returns undefined if the URL is invalid. */
export function parseProxyUrl(text: string): ProxyAddress | undefined {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) return undefined;
  // These are usually the rest of a password that is not percent-encoded.
  if (url.pathname !== '/' || url.search !== '' || url.hash !== '') return undefined;
  let login: string;
  try {
    login = decodeURIComponent(`${url.username}:${url.password}`);
  } catch {
    return undefined;
  }
  const isTls = url.protocol === 'https:';
  return {
    host: stripBrackets(url.hostname),
    port: getPort(url),
    isTls,
    authorization: login === ':' ? '' : `Basic ${Buffer.from(login).toString('base64')}`,
  };
}

/** Accepts the forms that NO_PROXY commonly has. Returns undefined for any other text. */
export function parseHostRule(text: string): HostRule | undefined {
  if (text === '*') return () => true;
  const [, host = text, port] = WITH_PORT.exec(text) ?? [];
  const rule = parseAddressRule(stripBrackets(host)) ?? parseDomainRule(host);
  if (rule === undefined || port === undefined) return rule;
  if (Number(port) > 65_535) return undefined;
  return (name, to) => to === Number(port) && rule(name, to);
}

/** The rule matches the domain and its subdomains. Returns undefined unless the text is a domain. */
export function parseDomainRule(text: string): HostRule | undefined {
  // `domainToASCII` would ignore everything after these characters.
  if (/[\s/\\?#]/.test(text)) return undefined;
  const domain = domainToASCII(text.replace(/^\*?\.|\.$/g, ''));
  if (!HOST_NAME.test(domain) || isIP(domain) !== 0) return undefined;
  return (host) => `.${host.toLowerCase().replace(/\.$/, '')}`.endsWith(`.${domain}`);
}

/** A URL's host can be longer than DNS allows, and can contain characters such as `;`. */
export function isHostName(host: string): boolean {
  const name = host.toLowerCase().replace(/\.$/, '');
  return name.length <= HOST_NAME_LENGTH_MAX && HOST_NAME.test(name);
}

function parseAddressRule(text: string): HostRule | undefined {
  const [, address = '', prefix] = /^([^/]*)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  const bits = Number(prefix ?? bitsMax);
  if (isIP(address) === 0 || bits > bitsMax) return undefined;
  const range = new BlockList();
  range.addSubnet(address, bits, getFamily(address));
  return (host) => isIP(host) !== 0 && range.check(host, getFamily(host));
}

function getFamily(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}

export function getPort({ protocol, port }: Pick<URL, 'protocol' | 'port'>): number {
  return Number(port || (protocol === 'https:' ? 443 : 80));
}

/** Strips the brackets that surround an IPv6 address in a URL. */
export function stripBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}
