/**
 * Decides which peers to trust as cluster nodes. A peer is trusted if its certificate is signed by one of the cluster's
 * CAs and is issued to a node's name. The name check matters when a CA also signs certificates for other programs.
 */
import { X509Certificate, createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { invariant } from '../../core/invariant.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';

/** A certificate name that identifies a node regardless of its address. */
export const ANY_NODE = 'parley-node';

const NAMELESS = `its certificate names neither the node’s host in PARLEY_CLUSTER_NODES nor ${ANY_NODE}`;
export const FOREIGN = 'it has a different key file, or a certificate from an unknown CA';
const NO_PURPOSE =
  'its certificate does not allow both server and client authentication (extendedKeyUsage serverAuth and clientAuth)';
/** Patterns for OpenSSL error codes and messages. */
const FAULTS: readonly (readonly [said: RegExp, why: string])[] = [
  [/expired/i, 'its certificate has expired'],
  [/not.yet.valid/i, 'its certificate is not valid yet'],
  [/purpose/i, NO_PURPOSE],
  [/certificate|self.signed|issuer|leaf/i, FOREIGN],
];
const SERVER_AND_CLIENT = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
/** Half of the hash is enough, because finding a match for it is as hard as recovering a private key on this curve. */
const FINGERPRINT_BYTES = 16;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Translates a TLS error into an explanation of why the peer is not trusted as a cluster node. Returns undefined for
 * unrelated errors.
 */
export function explainTlsError(errorText: string): string | undefined {
  // gRPC keeps only the text of the error from `checkServerIdentity`.
  if (errorText.includes(NAMELESS)) return NAMELESS;
  return FAULTS.find(([pattern]) => pattern.test(errorText))?.[1];
}

/**
 * Checks that the certificate identifies a node at one of the given hosts. Returns the reason if it does not, or
 * undefined if it does.
 */
export function checkNodeName(
  certificate: X509Certificate,
  hosts: readonly string[],
): string | undefined {
  const isNamed = [ANY_NODE, ...hosts].some(
    (host) =>
      // A wildcard would match every other program in the domain.
      (isIP(host) === 0
        ? certificate.checkHost(host, { wildcards: false })
        : certificate.checkIP(host)) !== undefined,
  );
  return isNamed ? undefined : NAMELESS;
}

/** Adapts `checkNodeName` to the `checkServerIdentity` option of TLS. */
export function checkServerName(certificate: Buffer, hosts: readonly string[]): Error | undefined {
  const fault = checkNodeName(new X509Certificate(certificate), hosts);
  return fault === undefined ? undefined : new Error(fault);
}

/**
 * Checks whether other nodes with the same CAs would accept a node at this host. Returns the reason they would reject
 * it, or undefined if they would accept it.
 */
export function checkOwnCertificate(
  { cert, ca }: PemBundle,
  host: string,
  nowMs: number,
): string | undefined {
  const authorities = parseCertificates(ca);
  if (authorities.length === 0) return 'PARLEY_NODE_TLS_CA_FILE contains no certificate';
  const chain = parseCertificates(cert);
  const [own] = chain;
  if (own === undefined) return 'it contains no certificate';
  for (let one: X509Certificate | undefined = own; one !== undefined;) {
    const signed: X509Certificate = one;
    if (signed.validToDate.getTime() < nowMs) return 'the certificate has expired';
    if (signed.validFromDate.getTime() > nowMs) return 'the certificate is not valid yet';
    if (authorities.some((authority) => isSignedBy(signed, authority))) break;
    chain.splice(chain.indexOf(signed), 1);
    one = chain.find((next) => isSignedBy(signed, next));
    if (one === undefined) return 'it is not signed by a CA in PARLEY_NODE_TLS_CA_FILE';
  }
  // A certificate without the extension is valid for all purposes.
  const uses = own.keyUsage as readonly string[] | undefined;
  if (uses !== undefined && !SERVER_AND_CLIENT.every((use) => uses.includes(use)))
    return NO_PURPOSE;
  return checkNodeName(own, [host]);
}

/** Returns the fingerprint of the CA that signed a node's certificate. */
export function getIssuerFingerprint({ cert, ca }: PemBundle): Buffer {
  const [own, ...more] = parseCertificates(cert);
  const signer =
    own && [...more, ...parseCertificates(ca)].find((authority) => isSignedBy(own, authority));
  // A node never runs with a certificate that other nodes would reject.
  invariant(signer !== undefined, 'node-trust.signed');
  return computeFingerprint(signer);
}

/** Hashes the public key, because the key file's CA has the same key but a different certificate on each node. */
export function computeFingerprint({ publicKey }: X509Certificate): Buffer {
  const key = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest().subarray(0, FINGERPRINT_BYTES);
}

function isSignedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}

function parseCertificates(pems: string): X509Certificate[] {
  return [...pems.matchAll(PEM)].map(([pem]) => new X509Certificate(pem));
}
