import type { Attachment } from '@parley/sdk';
import { getFileKind } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

export function getFileName(file: Pick<Attachment, 'name' | 'mimeType'>): string {
  const { photo, video, voiceMessage } = strings;
  const kinds = { picture: photo, video, voice: voiceMessage, file: strings.file };
  return file.name || kinds[getFileKind(file)];
}
