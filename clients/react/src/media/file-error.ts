/** Explains why a file could not be opened. */
import { strings } from '../i18n/strings.ts';
import { describeError, getMetadata } from '../text/reason-text.ts';

export function describeFileError(error: unknown): string {
  const cause = getMetadata(error)['cause'] ?? '';
  return strings.fileCauses[cause] ?? describeError(error);
}
