/** Logs and counts the internal errors of gRPC calls, as the HTTP router does for its requests. */
import { channel } from 'node:diagnostics_channel';
import { toParleyError, type ParleyError } from '../../core/errors.ts';
import { counter, type Logger, type Metered } from '../../core/monitoring/observe.ts';

/** Errors are encoded in many places that have neither a log nor metrics. */
const INTERNAL_ERRORS = channel('parley.grpc.internal-error');

export function reportIfInternal(error: ParleyError): void {
  if (error.reason === 'INVARIANT') INTERNAL_ERRORS.publish(error);
}

export function watchInternalErrors(log: Logger): Metered & { stop(): void } {
  let count = 0;
  const record = (thrown: unknown): void => {
    const { cause, message } = toParleyError(thrown);
    count++;
    log.error('a request failed', { cause: cause instanceof Error ? String(cause) : message });
  };
  INTERNAL_ERRORS.subscribe(record);
  return {
    metrics: () => [
      {
        ...counter('parley_gateway_refusals_total', 'Rejected requests, by reason', count),
        labels: { reason: 'INVARIANT' },
      },
    ],
    stop: () => INTERNAL_ERRORS.unsubscribe(record),
  };
}
