/** Inspects MLSMessages (RFC 9420, section 6). Loaded when the first commit arrives. */
import { decodeMlsMessage } from 'ts-mls/message.js';
import type { MlsForm } from '../routines/routine.ts';

export function classifyMlsMessage(bytes: Uint8Array): MlsForm {
  let decoded: ReturnType<typeof decodeMlsMessage>;
  try {
    decoded = decodeMlsMessage(bytes, 0);
  } catch {
    return 'other';
  }
  if (decoded === undefined || decoded[1] !== bytes.length) return 'other';
  const [message] = decoded;
  if (message.wireformat === 'mls_welcome') return 'welcome';
  if (message.wireformat !== 'mls_public_message') return 'other';
  const { content } = message.publicMessage;
  return content.contentType === 'commit' && content.commit.path !== undefined ? 'commit' : 'other';
}
