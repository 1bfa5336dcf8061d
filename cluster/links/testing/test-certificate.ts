/** Certificates that the nodes' CA has signed for other purposes, as a corporate CA would. */
import { isIP } from 'node:net';
import { webcrypto } from 'node:crypto';
import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  SubjectAlternativeNameExtension,
  X509CertificateGenerator,
  type Extension,
} from '@peculiar/x509';
import type { PemBundle } from '../../../gateways/http/tls-certificate.ts';
import { exportPem, type Authority } from '../node-certificates.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const HOUR_MS = 3_600_000;

/** `uses` lists the certificate's purposes. If omitted, it is valid for everything except signing. */
export async function issueTestCertificate(
  name: string,
  authority: Authority,
  uses: 'authority' | readonly 'serverAuth'[] = [],
): Promise<Omit<PemBundle, 'ca'>> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const extensions: Extension[] = [
    uses === 'authority'
      ? new BasicConstraintsExtension(true, undefined, true)
      : new SubjectAlternativeNameExtension([
          { type: isIP(name) === 0 ? 'dns' : 'ip', value: name },
        ]),
  ];
  if (uses.length > 0 && uses !== 'authority')
    extensions.push(new ExtendedKeyUsageExtension(uses.map((use) => ExtendedKeyUsage[use])));
  const certificate = await X509CertificateGenerator.create({
    serialNumber: '02',
    subject: `CN=${name}`,
    issuer: authority.certificate.subject,
    notBefore: new Date(Date.now() - HOUR_MS),
    notAfter: new Date(Date.now() + HOUR_MS),
    signingAlgorithm: ALGORITHM,
    publicKey: keys.publicKey,
    signingKey: authority.key,
    extensions,
  });
  return { cert: `${certificate.toString('pem')}\n`, key: await exportPem(keys.privateKey) };
}
