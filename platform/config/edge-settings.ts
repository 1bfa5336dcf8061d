/** Validates the settings of the `edge` role. */
import type { Config } from './config-table.ts';

/** Returns one line per problem. */
export function validateEdgeConfig(config: Config): readonly string[] {
  const { roles, edgeUpstreams, edgeTlsCaFile, edgeTlsCertFile, edgeTlsKeyFile } = config;
  if (!roles.includes('edge'))
    return edgeUpstreams.length === 0 ? [] : ['PARLEY_EDGE_UPSTREAMS requires PARLEY_ROLES=edge'];
  const problems: string[] = [];
  if (roles.some((role) => role !== 'edge'))
    problems.push('the edge role cannot be combined with other roles: set PARLEY_ROLES=edge');
  if (edgeUpstreams.length === 0)
    problems.push(
      'an edge needs nodes to connect to: list their gRPC ports in PARLEY_EDGE_UPSTREAMS',
    );
  if (config.edgeToken.isEmpty())
    problems.push(
      'an edge needs PARLEY_EDGE_TOKEN: run "parley token create --name edge --scope edge" on a node',
    );
  if ((edgeTlsCertFile === '') !== (edgeTlsKeyFile === ''))
    problems.push('PARLEY_EDGE_TLS_CERT_FILE and PARLEY_EDGE_TLS_KEY_FILE must be set together');
  const cleartext = edgeUpstreams.find((url) => url.startsWith('grpc://'));
  if (cleartext !== undefined && (edgeTlsCaFile !== '' || edgeTlsCertFile !== ''))
    problems.push(`${cleartext} would ignore the PARLEY_EDGE_TLS settings: use grpcs://`);
  if (config.allowedOrigins.length > 0)
    problems.push(
      'an edge does not check origins: set PARLEY_ALLOWED_ORIGINS on the nodes instead',
    );
  if (config.wsPort !== 0 || config.webSocketUrl !== '')
    problems.push(
      'an edge serves WebSockets on its HTTP port: remove PARLEY_WS_PORT and PARLEY_WEB_SOCKET_URL',
    );
  return problems;
}
