/** Explains why a call to an external service failed, for logs and `parley doctor`. */

/** Neither field contains credentials or user data. */
export interface Diagnosis {
  readonly cause: string;
  /** The action that the operator should take, phrased as an instruction. */
  readonly fix: string;
  /** True if the service works despite the problem. */
  readonly isUsable?: boolean;
  /** True if the setup may be intended, so that `parley doctor` prints a note and passes. */
  readonly isAdvice?: boolean;
}

/** The outbound proxy did not open a tunnel. Any HTTP client can fail with this error as a cause. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError';
  readonly diagnosis: Diagnosis;
  /** The proxy's HTTP status, if it responded. */
  readonly status: number | undefined;

  constructor(diagnosis: Diagnosis, status: number | undefined) {
    super(diagnosis.cause);
    this.diagnosis = diagnosis;
    this.status = status;
  }
}

const CAUSES_MAX = 8;
const CHECK_ADDRESS = 'check that the service is running, and check the host and port';
const CHECK_ROUTE = 'check the host, the port, and any firewall in between';
const CHECK_TLS = 'check whether this port expects TLS';

/** Matched against the error code from the operating system, Node.js or OpenSSL. */
const NETWORK_ERRORS: readonly (readonly [RegExp, string, string])[] = [
  [/^ECONNREFUSED$/, 'the connection was refused', CHECK_ADDRESS],
  [/^(ENOTFOUND|EAI_\w+)$/, 'the host name does not resolve', 'check the host name and DNS'],
  [/^E(HOST|NET)UNREACH$/, 'there is no route to the host', CHECK_ROUTE],
  [/^(ETIMEDOUT|UND_ERR_CONNECT_TIMEOUT)$/, 'the connection timed out', CHECK_ROUTE],
  [/^(ECONNRESET|EPIPE)$/, 'the server closed the connection', `read its log, and ${CHECK_TLS}`],
  [
    /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/,
    'the TLS certificate is expired or not yet valid',
    'renew the certificate, or correct the clock',
  ],
  [
    /^(ERR_TLS_CERT_ALTNAME_INVALID|HOSTNAME_MISMATCH)$/,
    'the TLS certificate is for another host name',
    'use the host name that the certificate has',
  ],
  [/^(ERR_SSL_|EPROTO$)/, 'the TLS handshake failed', CHECK_TLS],
];
const UNTRUSTED = /CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)$/;

/** Returns undefined if neither the error nor any of its causes is a network or TLS error. */
export function diagnoseNetworkError(
  thrown: unknown,
  trustFix = 'set NODE_EXTRA_CA_CERTS to a file with the CA certificate',
): Diagnosis | undefined {
  for (const error of causeChain(thrown)) {
    if (error instanceof ProxyError) return error.diagnosis;
    // Nodemailer replaces `code` and keeps the system's code in `originalCode`.
    const code = String(Reflect.get(error, 'originalCode') ?? Reflect.get(error, 'code'));
    const known = NETWORK_ERRORS.find(([pattern]) => pattern.test(code));
    if (known !== undefined) return { cause: `${known[1]} (${code})`, fix: known[2] };
    if (UNTRUSTED.test(code))
      return { cause: `the TLS certificate is not trusted (${code})`, fix: trustFix };
  }
  return undefined;
}

export function diagnoseTimeout(deadlineMs?: number): Diagnosis {
  return {
    cause: `no response ${deadlineMs === undefined ? 'in time' : `within ${deadlineMs / 1000} s`}`,
    fix: `check that the service is not overloaded, and ${CHECK_ROUTE}`,
  };
}

/**
 * Returns the error and its causes, outermost first. For an aggregate error, such as one produced by several retries,
 * only the first error in the list is followed.
 */
export function causeChain(thrown: unknown): readonly Error[] {
  const chain: Error[] = [];
  for (let at = thrown; at instanceof Error && chain.length < CAUSES_MAX;) {
    chain.push(at);
    at = at instanceof AggregateError ? at.errors[0] : at.cause;
  }
  return chain;
}
