/**
 * Loads this server's certificate from files. When the files are replaced on renewal, a running server picks up the new
 * certificate within seconds.
 */
import { readFileSync } from 'node:fs';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { getErrorCode, toErrorMessage, ParleyError } from '../../core/errors.ts';
import {
  gauge,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import { decodeKeyFile } from '../../core/decode-text.ts';

export interface CertificateFiles {
  /** The common prefix of the settings that configure these files, such as PARLEY_TLS. */
  readonly settings: string;
  /** The certificate and its intermediates, in PEM format. */
  readonly certFile: string;
  /** The key in PEM format, without a passphrase. */
  readonly keyFile: string;
  /** The CAs that sign peer certificates, in PEM format. If absent, peers do not need a certificate. */
  readonly caFile?: string;
  /** The setting that names `caFile`, if it is not the prefix followed by _CA_FILE. */
  readonly caSetting?: string;
  /**
   * An additional validation step, run after the certificate has been matched to its key. Returns the reason why the
   * certificate is unusable, or undefined if it is fine.
   */
  readonly validate?: (found: PemBundle) => string | undefined;
}

/** The field names match Node's TLS options. */
export interface PemBundle {
  readonly cert: string;
  readonly key: string;
  /** Empty if peer certificates are not verified. */
  readonly ca: string;
}

const RELOAD_INTERVAL_MS = 5_000;
const WARNED_BEFORE_MS = 7 * 24 * 3_600_000;

export class TlsCertificate implements Metered {
  readonly files: CertificateFiles;
  readonly #log: Logger;
  #current: PemBundle;
  /** The number of consecutive checks in which the certificate and key did not match. */
  #failedReloads = 0;
  #listeners: ((found: PemBundle) => void)[] = [];
  #isExpiryLogged = false;
  #reloadTimer: NodeJS.Timeout | undefined;

  /** Throws BACKEND_UNAVAILABLE if the files cannot be read or do not match. */
  constructor(files: CertificateFiles, log: Logger) {
    this.files = files;
    this.#log = log;
    this.#current = readPems(files);
    this.#logExpiry();
  }

  get current(): PemBundle {
    return this.#current;
  }

  onChange(changed: (found: PemBundle) => void): void {
    this.#listeners.push(changed);
  }

  metrics(): readonly MetricSample[] {
    const help = 'Certificate expiry time, as a Unix timestamp in seconds';
    const endS = getExpiry(this.#current.cert).getTime() / 1000;
    return [
      {
        ...gauge('parley_certificate_end_timestamp_seconds', help, endS),
        labels: { setting: `${this.files.settings}_CERT_FILE` },
      },
    ];
  }

  start(): void {
    this.#reloadTimer ??= setInterval(() => this.reload(), RELOAD_INTERVAL_MS).unref();
  }

  stop(): void {
    clearInterval(this.#reloadTimer);
    this.#reloadTimer = undefined;
  }

  /** Reloads the files. If the certificate and key do not match, the old certificate stays in use. */
  reload(): void {
    let found: PemBundle;
    try {
      found = readPems(this.files);
    } catch (error) {
      // The files are replaced one at a time, so a single check may see a mismatched pair.
      this.#failedReloads++;
      if (this.#failedReloads === 2)
        this.#log.warn('cannot reload the TLS certificate: keeping the previous one', {
          cause: toErrorMessage(error),
        });
      return;
    }
    this.#failedReloads = 0;
    const { cert, key, ca } = this.#current;
    if (found.cert === cert && found.key === key && found.ca === ca) {
      if (!this.#isExpiryLogged && isExpiringSoon(cert)) this.#logExpiry();
      return;
    }
    this.#current = found;
    for (const changed of this.#listeners) changed(found);
    this.#logExpiry();
  }

  #logExpiry(): void {
    const until = getExpiry(this.#current.cert).toISOString();
    this.#isExpiryLogged = isExpiringSoon(this.#current.cert);
    if (this.#isExpiryLogged)
      this.#log.warn('the TLS certificate expires soon or has expired: renew it', { until });
    else this.#log.info('loaded a TLS certificate', { until });
  }
}

function getExpiry(cert: string): Date {
  return new X509Certificate(cert).validToDate;
}

function isExpiringSoon(cert: string): boolean {
  return getExpiry(cert).getTime() - Date.now() < WARNED_BEFORE_MS;
}

export function readPems(files: CertificateFiles): PemBundle {
  const {
    settings,
    certFile,
    keyFile,
    caFile,
    caSetting = `${settings}_CA_FILE`,
    validate,
  } = files;
  const found = {
    cert: readPemFile(certFile, `${settings}_CERT_FILE`),
    key: readPemFile(keyFile, `${settings}_KEY_FILE`),
    ca: caFile === undefined ? '' : readPemFile(caFile, caSetting),
  };
  try {
    createSecureContext(found);
    // Node accepts an empty file, and a key of another algorithm than the certificate's.
    if (!new X509Certificate(found.cert).checkPrivateKey(createPrivateKey(found.key)))
      throw certificateError('the key does not match');
  } catch (cause) {
    const why = toErrorMessage(cause);
    throw certificateError(
      `${certFile} and ${keyFile} are not a valid certificate and key pair: ${why}`,
      cause,
    );
  }
  const fault = validate?.(found);
  if (fault !== undefined) throw certificateError(`${certFile} is unusable: ${fault}`);
  // With an empty CA file, Node would trust every public CA.
  if (caFile !== undefined && !hasCertificate(found.ca))
    throw certificateError(
      `${caSetting}: ${caFile} contains no certificate; add your CA certificate in PEM format`,
    );
  return found;
}

function hasCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}

export function readPemFile(file: string, setting: string): string {
  try {
    return decodeKeyFile(readFileSync(file));
  } catch (cause) {
    const code = getErrorCode(cause) ?? 'error';
    const problem =
      code === 'ENOENT'
        ? 'file not found; check the path'
        : `${code}; check the path and permissions`;
    throw certificateError(`${setting}: cannot read ${file}: ${problem}`, cause);
  }
}

function certificateError(message: string, cause?: unknown): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause });
}
