/** Explains why a file could not be chosen, sent or opened. */
import { ClientError, type Reason } from '@parley/sdk';
import { formatBytes } from '@parley/sdk/internal';
import { isolate } from '@parley/sdk/portable/i18n/catalog';
import { language, strings } from '../i18n/strings.ts';
import { describeError } from '../ui/errors.ts';

/** The user can fix this error in the system settings. */
export class PermissionError extends Error {}

export interface FileProblem {
  readonly text: string;
  readonly needsPermission?: boolean;
}

export function formatSize(bytes: number): string {
  return isolate(formatBytes(bytes, strings.sizeUnits), language);
}

/** Returns undefined unless a file is the cause. */
export function describeFileFailure(failure: {
  readonly reason: Reason;
  readonly metadata?: Readonly<Record<string, string>>;
}): string | undefined {
  const { reason, metadata: { cause = '', limit, max, field } = {} } = failure;
  const size = formatSize(Number(max ?? 0));
  if (reason === 'PAYLOAD_TOO_LARGE' && field === 'sizeBytes') return strings.limits.fileSize(size);
  if (reason === 'QUOTA_EXCEEDED' && /^(disk|server|application)$/.test(limit ?? ''))
    return strings.serverStorageFull;
  if (reason === 'QUOTA_EXCEEDED' && max && !limit) return strings.limits.account(size);
  return (strings.fileCauses as Readonly<Record<string, string | undefined>>)[cause];
}

/** The native modules' messages are technical and in English, so `fallback` replaces them. */
export function toFileProblem(error: unknown, fallback: string): FileProblem {
  if (error instanceof PermissionError) return { text: error.message, needsPermission: true };
  if (error instanceof ClientError)
    return { text: describeFileFailure(error) ?? describeError(error) };
  const isDiskFull = /ENOSPC|No space left|enough space|out of space/i.test(String(error));
  return { text: isDiskFull ? strings.fileCauses.disk_full : fallback };
}
