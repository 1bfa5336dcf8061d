/** Applies the outbound proxy settings to a process. */
import { setOutboundProxy } from '../outbound/proxy.ts';
import type { Config } from './config-table.ts';

const STANDARD_VARIABLES = ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy'];

export function applyProxySettings(config: Config): void {
  const { outboundProxyBypass: bypass, outboundProxyPublicHosts: publicHosts } = config;
  const url = config.outboundProxyUrl.reveal();
  setOutboundProxy(url === '' ? undefined : { url, bypass, publicHosts });
}

/** The standard variables are not adopted, because an upgrade would then reroute requests that work today. */
export function getProxyWarnings(
  config: Config,
  env: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  const name = STANDARD_VARIABLES.find((variable) => env[variable]);
  if (name === undefined || !config.outboundProxyUrl.isEmpty()) return [];
  return [
    `most outbound requests ignore ${name}: to send them through a proxy, set PARLEY_OUTBOUND_PROXY_URL`,
  ];
}
