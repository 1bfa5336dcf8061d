import { ParleyError } from '../../core/errors.ts';

/** Ends a backend's stream on either port. */
export function drainError(): ParleyError {
  return new ParleyError(
    'DRAINING',
    'this node is stopping or cannot reach its cluster: open a new stream',
  );
}
