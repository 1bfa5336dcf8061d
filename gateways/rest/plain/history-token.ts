/** The page tokens of the plain API's message history. */
import { encodeId, ID_BYTES, parseId } from '../../../core/ids.ts';
import {
  decodePageToken,
  encodePageToken,
  type TokenScope,
} from '../../../core/paging/page-token.ts';

/** The last row that a page covered. */
export interface HistoryPosition {
  readonly conversationId: string;
  readonly sequence: number;
}

const SEQUENCE_BYTES = 6;

export function encodeHistoryToken(
  scope: TokenScope,
  position: HistoryPosition | undefined,
): string | null {
  if (position === undefined) return null;
  const bytes = Buffer.concat([
    new Uint8Array(SEQUENCE_BYTES),
    parseId('cnv', position.conversationId, 'conversation_id'),
  ]);
  bytes.writeUIntLE(position.sequence, 0, SEQUENCE_BYTES);
  return encodePageToken(scope, bytes);
}

export function decodeHistoryToken(scope: TokenScope, token: string): HistoryPosition | undefined {
  if (token === '') return undefined;
  const bytes = Buffer.from(decodePageToken(token, scope, SEQUENCE_BYTES + ID_BYTES));
  return {
    conversationId: encodeId('cnv', bytes.subarray(SEQUENCE_BYTES)),
    sequence: bytes.readUIntLE(0, SEQUENCE_BYTES),
  };
}
