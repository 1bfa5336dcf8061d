/**
 * Sets up TLS between the load generators and a locally started server, using a dedicated certificate that all
 * processes in the run trust.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { readInPlace, type Reader } from './socket-buffers.ts';

/** Creating one for each connection would make a generator the bottleneck of a reconnect storm. */
let secureContext: tls.SecureContext | undefined;

/** The options of `openssl req -newkey`. An RSA key makes a handshake more expensive for the server, but not for the client. */
export const TLS_KEYS = {
  p256: ['ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1'],
  rsa2048: ['rsa:2048'],
  rsa4096: ['rsa:4096'],
} as const;

export type TlsKey = keyof typeof TLS_KEYS;

/** Returns the server settings. Requires openssl. */
export function setUpTls(keyType: TlsKey = 'p256'): Readonly<Record<string, string>> {
  const directory = mkdtempSync(join(tmpdir(), 'parley-bench-tls-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const [certificate, key] = [join(directory, 'tls.crt'), join(directory, 'tls.key')];
  const kind = ['-newkey', ...TLS_KEYS[keyType], '-nodes'];
  const name = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1,DNS:localhost'];
  const made = ['-days', '2', '-keyout', key, '-out', certificate];
  execFileSync('openssl', ['req', '-x509', ...kind, ...name, ...made], { stdio: 'ignore' });
  // Trust the certificate in this process and in the load generators, which start later.
  tls.setDefaultCACertificates([
    ...tls.getCACertificates('default'),
    readFileSync(certificate, 'utf8'),
  ]);
  process.env['NODE_EXTRA_CA_CERTS'] = certificate;
  secureContext = undefined;
  return { PARLEY_TLS_CERT_FILE: certificate, PARLEY_TLS_KEY_FILE: key };
}

/** Calls `opened` when the socket is ready for writing, which with TLS is after the handshake. */
export function dial(
  url: URL,
  opened: () => void,
  read?: Reader,
  localAddress?: string,
): net.Socket {
  const isTls = url.protocol === 'wss:' || url.protocol === 'https:';
  const raw = net.connect({
    host: url.hostname,
    port: Number(url.port),
    noDelay: true,
    ...(localAddress !== undefined && { localAddress }),
    ...(read !== undefined && !isTls && { onread: readInPlace(read) }),
  });
  if (!isTls) {
    raw.once('connect', opened);
    return raw;
  }
  // Node's default, a post-quantum key exchange, doubles a generator's time per handshake.
  secureContext ??= tls.createSecureContext({ ecdhCurve: 'X25519:P-256:P-384' });
  const socket = tls.connect({ socket: raw, host: url.hostname, secureContext });
  if (read !== undefined) socket.on('data', read);
  socket.once('secureConnect', opened);
  return socket;
}
