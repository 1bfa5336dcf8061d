/** Classifies HTTP failures for the circuit breaker. An adapter first handles the responses that its service documents. */
import { causeChain, diagnoseNetworkError } from '../../core/monitoring/diagnosis.ts';
import { ParleyError } from '../../core/errors.ts';
import type { CallOutcome } from './circuit-breaker.ts';

/** One request can make a working service hang, close the connection or return invalid HTTP. */
const INTERRUPTED =
  /^(DEADLINE|TimeoutError|ECONNRESET|EPIPE|HPE_\w+|HTTPParserError|ERR_HTTP2_(STREAM|SESSION)_ERROR|UND_ERR_(SOCKET|INFO|HEADERS_OVERFLOW|RES_\w+|(HEADERS|BODY)_TIMEOUT))$/;

export function classifyStatus(status: number): CallOutcome {
  if (status >= 200 && status < 300) return 'ok';
  if (status === 400 || status === 413 || status === 422) return 'item';
  return status === 429 || status === 502 || status === 503 ? 'outage' : 'unclear';
}

/** Describes a request that got no response. A library's message is omitted, because it could quote credentials. */
export function describeError(thrown: unknown): string {
  const name = thrown instanceof Error ? thrown.name : 'failed';
  return (
    diagnoseNetworkError(thrown)?.cause ?? (thrown instanceof ParleyError ? thrown.message : name)
  );
}

/** Classifies a request that got no response. */
export function classifyError(thrown: unknown): 'unclear' | 'outage' {
  const isInterrupted = causeChain(thrown).some((error) =>
    ['reason', 'name', 'code'].some((field) => INTERRUPTED.test(String(Reflect.get(error, field)))),
  );
  return isInterrupted ? 'unclear' : 'outage';
}
