/** Builds a message's attachment metadata before its files are uploaded. */
import type { Content } from '../message-interface.ts';
import type { Attachment } from '../protocol/contract.ts';
import { toSingleLine } from '../../../../core/portable/text/text-cleanup.ts';
import type { OutgoingFile } from './media-interface.ts';

export function withFiles(content: Content, files: readonly OutgoingFile[] | undefined): Content {
  if (files === undefined || files.length === 0) return content;
  return { ...content, attachments: [...(content.attachments ?? []), ...files.map(toAttachment)] };
}

function toAttachment(file: OutgoingFile): Attachment {
  const { blob, name = '', plain: _plain, thumbnail: _thumbnail, ...known } = file;
  const mimeType = blob.type.split(';')[0] || 'application/octet-stream';
  return { mediaId: '', name: toSingleLine(name), mimeType, sizeBytes: blob.size, ...known };
}
