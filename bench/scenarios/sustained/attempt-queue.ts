/**
 * Spreads the connection attempts of a generator over its event loop iterations. Real devices do not delay each other.
 * Without this queue, a generator that falls behind starts more TLS handshakes than it can finish in time, and none succeeds.
 */
const STARTS_PER_ITERATION = 8;

const waiting: (() => void)[] = [];

export function queueAttempt(start: () => void): void {
  if (waiting.push(start) === 1) setImmediate(startSome);
}

function startSome(): void {
  const starts = waiting.splice(0, STARTS_PER_ITERATION);
  if (waiting.length > 0) setImmediate(startSome);
  for (const start of starts) start();
}
