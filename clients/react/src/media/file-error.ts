/** Explains why a file could not be opened. */
import { strings } from '../i18n/strings.ts';
import { describeReason, getMetadata, getReason } from '../text/reason-text.ts';

export function describeFileError(error: unknown, fallback?: string): string {
  const cause = getMetadata(error)['cause'] ?? '';
  return strings.fileCauses[cause] ?? fallback ?? describeReason(getReason(error));
}
