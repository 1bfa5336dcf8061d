/** Classifies files, and formats their sizes and durations. */
import { withLatinDigits } from '../../../../../core/portable/i18n/digits.ts';
import type { Attachment } from '../../protocol/contract.ts';

export type FileKind = 'picture' | 'video' | 'voice' | 'file';

const PICTURE = /^image\/(png|jpeg|gif|webp|avif|bmp)$/;

export function getFileKind({ mimeType = '' }: Pick<Attachment, 'mimeType'>): FileKind {
  if (PICTURE.test(mimeType)) return 'picture';
  if (mimeType.startsWith('video/')) return 'video';
  return mimeType.startsWith('audio/') ? 'voice' : 'file';
}

export function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

/** Formats a human-readable size, such as 640 B, 48 kB or 2.1 MB. `units` has the four names, separated by spaces. */
export function formatBytes(bytes: number, units: string): string {
  const step = bytes < 1000 ? 0 : Math.min(3, Math.floor(Math.log10(bytes) / 3));
  const value = bytes / 1000 ** step;
  const digits = step > 0 && value < 10 ? 1 : 0;
  const number = value.toLocaleString(withLatinDigits(), { maximumFractionDigits: digits });
  return `${number} ${units.split(' ')[step]}`;
}

/** Gives a re-encoded image the extension of its new type. */
export function renameImage(name: string, mimeType: string): string {
  const extension = mimeType.slice('image/'.length).replace('jpeg', 'jpg');
  return name.replace(/\.[^.]*$|$/, `.${extension}`);
}
