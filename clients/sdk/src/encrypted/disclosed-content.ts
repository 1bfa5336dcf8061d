/**
 * The data that this device discloses to an operator when reporting a message. This is the content exactly as the
 * sender encrypted and signed it, which proves who wrote it (clients/sdk/src/e2ee/README.md, "Formats"). The decryption
 * secret stays on the device.
 */
import { formatAssociatedData } from '../../../../core/portable/messages/encryption-labels.ts';
import { DeviceStore } from '../e2ee/device-store.ts';
import type { E2eeClient } from '../e2ee/e2ee-interface.ts';
import { KeyRing, type SerializedRing } from '../e2ee/key-ring.ts';
import { createCipher } from '../media/aes-gcm.ts';
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';

export interface DisclosedContent {
  readonly sequence: Sequence;
  /** The row that contains this content: the message's latest edit, or the message itself. */
  readonly row: Sequence;
  /** Both fields are Base64-encoded. */
  readonly content: string;
  readonly signature: string;
}

const NONCE = [1, 13] as const;
const SIGNATURE_BYTES = 64;
const PAD = 0x80;

/** Returns undefined if the key is not available on this device. */
export async function getDisclosedContent(
  client: E2eeClient,
  id: ConversationId,
  { sequence, row }: Pick<DisclosedContent, 'sequence' | 'row'>,
): Promise<DisclosedContent | undefined> {
  const logRow = await client.row(id, row);
  const { sealed } = logRow?.content ?? {};
  const kept = await new DeviceStore(client).read<{ readonly ring: SerializedRing }>('ring', id);
  if (logRow === undefined || sealed?.ciphertext === undefined || kept === undefined)
    return undefined;
  const ring = new KeyRing();
  ring.join(kept.ring);
  const commit = sealed.mlsEpoch ?? 0;
  const secret = ring.getSecret(commit);
  if (secret === undefined) return undefined;
  const { senderUserId = '', clientMessageId = '' } = logRow;
  const bound = formatAssociatedData({ conversationId: id, commit, senderUserId, clientMessageId });
  const bytes = fromBase64(sealed.ciphertext);
  const cipher = await createCipher(secret);
  const open = await cipher.open(
    bytes.subarray(NONCE[1]),
    bytes.subarray(...NONCE),
    new TextEncoder().encode(bound),
  );
  const content = open.subarray(SIGNATURE_BYTES, open.lastIndexOf(PAD));
  const signature = open.subarray(0, SIGNATURE_BYTES);
  return { sequence, row, content: toBase64(content), signature: toBase64(signature) };
}
