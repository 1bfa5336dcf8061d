import { strings } from '../i18n/strings.ts';
import { getReason } from '@parley/react/internal/text/reason-text.ts';
import { describeLimit } from '@parley/react/internal/text/limit-text.ts';

/** Describes an error from the server or from the browser's media devices. */
export function describeCallError(error: unknown): string {
  const text = strings.call;
  if (error instanceof DOMException)
    return error.name === 'NotAllowedError' ? text.permissionDenied : text.deviceFailed;
  const reasons: Readonly<Record<string, string>> = text.errors;
  return describeLimit(error) ?? reasons[getReason(error) ?? ''] ?? strings.callUnavailable;
}
