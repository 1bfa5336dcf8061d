/**
 * Loads this server's certificate from files. When the files are replaced on renewal, a running server picks up the new
 * certificate within seconds.
 */
import { readFileSync } from 'node:fs';
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { codeOf, messageOf, ParleyError } from '../../core/errors.ts';
import { gauge, type Logger, type Metered, type MetricSample } from '../../core/observe.ts';

export interface CertificateFiles {
  /** The prefix of the settings for these files, such as PARLEY_TLS. */
  readonly settings: string;
  /** The certificate and its intermediates, in PEM format. */
  readonly certFile: string;
  /** The key in PEM format, without a passphrase. */
  readonly keyFile: string;
  /** The CAs that sign peer certificates, in PEM format. If absent, peers do not need a certificate. */
  readonly caFile?: string;
  /** An additional check for a certificate that matches its key. Returns the reason why it is unusable, or undefined if it is usable. */
  readonly faultOf?: (found: Pems) => string | undefined;
}

/** The field names match Node's TLS options. */
export interface Pems {
  readonly cert: string;
  readonly key: string;
  /** Empty if peer certificates are not verified. */
  readonly ca: string;
}

const LOOK_MS = 5_000;
const WARNED_BEFORE_MS = 7 * 24 * 3_600_000;

export class TlsCertificate implements Metered {
  readonly files: CertificateFiles;
  readonly #log: Logger;
  #current: Pems;
  /** The number of consecutive checks in which the certificate and key did not match. */
  #faultyLooks = 0;
  #changed: ((found: Pems) => void)[] = [];
  #isEndTold = false;
  #looks: NodeJS.Timeout | undefined;

  /** Throws BACKEND_UNAVAILABLE if the files cannot be read or do not match. */
  constructor(files: CertificateFiles, log: Logger) {
    this.files = files;
    this.#log = log;
    this.#current = read(files);
    this.#tellEnd();
  }

  get current(): Pems {
    return this.#current;
  }

  onChange(changed: (found: Pems) => void): void {
    this.#changed.push(changed);
  }

  metrics(): readonly MetricSample[] {
    const help = 'Certificate expiry time, as a Unix timestamp in seconds';
    const endS = endOf(this.#current.cert).getTime() / 1000;
    return [
      {
        ...gauge('parley_certificate_end_timestamp_seconds', help, endS),
        labels: { setting: `${this.files.settings}_CERT_FILE` },
      },
    ];
  }

  start(): void {
    this.#looks ??= setInterval(() => this.look(), LOOK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#looks);
    this.#looks = undefined;
  }

  /** Reloads the files. If the certificate and key do not match, the old certificate stays in use. */
  look(): void {
    let found: Pems;
    try {
      found = read(this.files);
    } catch (error) {
      // The files are replaced one at a time, so a single check may see a mismatched pair.
      this.#faultyLooks++;
      if (this.#faultyLooks === 2)
        this.#log.warn('cannot reload the TLS certificate: keeping the previous one', {
          cause: messageOf(error),
        });
      return;
    }
    this.#faultyLooks = 0;
    const { cert, key, ca } = this.#current;
    if (found.cert === cert && found.key === key && found.ca === ca) {
      if (!this.#isEndTold && endsSoon(cert)) this.#tellEnd();
      return;
    }
    this.#current = found;
    for (const changed of this.#changed) changed(found);
    this.#tellEnd();
  }

  #tellEnd(): void {
    const until = endOf(this.#current.cert).toISOString();
    this.#isEndTold = endsSoon(this.#current.cert);
    if (this.#isEndTold)
      this.#log.warn('the TLS certificate expires soon or has expired: renew it', { until });
    else this.#log.info('loaded a TLS certificate', { until });
  }
}

function endOf(cert: string): Date {
  return new X509Certificate(cert).validToDate;
}

function endsSoon(cert: string): boolean {
  return endOf(cert).getTime() - Date.now() < WARNED_BEFORE_MS;
}

function read({ settings, certFile, keyFile, caFile, faultOf }: CertificateFiles): Pems {
  const found = {
    cert: text(certFile, `${settings}_CERT_FILE`),
    key: text(keyFile, `${settings}_KEY_FILE`),
    ca: caFile === undefined ? '' : text(caFile, `${settings}_CA_FILE`),
  };
  try {
    createSecureContext(found);
  } catch (cause) {
    const why = messageOf(cause);
    throw refusal(
      `${certFile} and ${keyFile} are not a valid certificate and key pair: ${why}`,
      cause,
    );
  }
  const fault = faultOf?.(found);
  if (fault !== undefined) throw refusal(`${certFile} is unusable: ${fault}`);
  return found;
}

function text(file: string, setting: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    const code = codeOf(cause) ?? 'error';
    throw refusal(`${setting}: ${file} cannot be read (${code})`, cause);
  }
}

function refusal(message: string, cause?: unknown): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause });
}
