/** Advice about encryption by default. The server works without it, so it never fails a check. */
import type { Config } from '../../platform/config/config-table.ts';

const INSECURE_URL = /^http:\/\/(?!(localhost|127\.0\.0\.1|\[::1\])(:|\/|$))/;

export function listEncryptionAdvice(config: Config): string[] {
  const { encryptByDefault, encryption, featuresOff, publicUrl } = config;
  if (encryptByDefault !== 'on') return [];
  const problem = 'New chats are not encrypted despite PARLEY_ENCRYPT_BY_DEFAULT=on, because';
  if (encryption === 'optional' || encryption === 'off')
    return [`${problem} PARLEY_ENCRYPTION=${encryption} overrides it. Unset one of the two.`];
  if (featuresOff.includes('encryption'))
    return [`${problem} PARLEY_FEATURES_OFF lists encryption. Remove it from that list.`];
  if (INSECURE_URL.test(publicUrl))
    return [`${problem} browsers need HTTPS for encryption (see docs/install/tls-and-proxies.md).`];
  return [];
}
