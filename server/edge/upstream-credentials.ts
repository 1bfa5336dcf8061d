/** The TLS settings with which an edge connects to its nodes. */
import { X509Certificate } from 'node:crypto';
import { checkServerIdentity, createSecureContext } from 'node:tls';
import { credentials, type ChannelCredentials } from '@grpc/grpc-js';
import { ParleyError } from '../../core/errors.ts';
import { readPemFile, readPems } from '../../gateways/http/tls-certificate.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { parseHost } from '../../platform/config/node-address.ts';

/** Reads the certificate files on every call. Throws BACKEND_UNAVAILABLE if they are unusable. */
export function createUpstreamCredentials(url: string, config: Config): ChannelCredentials {
  if (url.startsWith('grpc://')) return credentials.createInsecure();
  const { edgeTlsCaFile: caFile, edgeTlsCertFile: certFile, edgeTlsKeyFile: keyFile } = config;
  const identity = certFile !== '' && readPems({ settings: 'PARLEY_EDGE_TLS', certFile, keyFile });
  const ca = caFile === '' ? undefined : readAuthorities(caFile);
  const host = parseHost(new URL(url).host);
  return credentials.createFromSecureContext(createSecureContext({ ...identity, ca }), {
    // For an IP address, the library passes the placeholder that `Upstream` sends as the server name.
    checkServerIdentity: (_serverName, certificate) => checkServerIdentity(host, certificate),
  });
}

/** Node silently accepts a CA file without certificates, and then rejects every server. */
function readAuthorities(file: string): string {
  const pem = readPemFile(file, 'PARLEY_EDGE_TLS_CA_FILE');
  try {
    new X509Certificate(pem);
    return pem;
  } catch (cause) {
    const message = `PARLEY_EDGE_TLS_CA_FILE: ${file} contains no certificate; use the CA's certificate in PEM format`;
    throw new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause });
  }
}
