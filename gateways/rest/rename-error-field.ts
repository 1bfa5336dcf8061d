/**
 * Errors identify the invalid field by name. When a request is translated into an internal call, the field may have a
 * different name in that call.
 */
import { ParleyError } from '../../core/errors.ts';

/** Returns the thrown value, with its field renamed by `nameOf`. If `nameOf` returns undefined, the name is unchanged. */
export function renameErrorField(
  thrown: unknown,
  nameOf: (inner: string) => string | undefined,
): unknown {
  if (!(thrown instanceof ParleyError)) return thrown;
  const { reason, message, details, retryAfterMs } = thrown;
  const key = details['field'] === undefined ? 'path' : 'field';
  const inner = String(details[key] ?? '');
  const name = nameOf(inner) ?? inner;
  if (name === inner) return thrown;
  return new ParleyError(
    reason,
    message.replace(inner, () => name),
    { ...details, [key]: name },
    { cause: thrown, ...(retryAfterMs === undefined ? {} : { retryAfterMs }) },
  );
}
