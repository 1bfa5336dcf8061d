/**
 * Verifies that the content disclosed by a reader of an encrypted message was signed by the sender
 * (clients/sdk/src/e2ee/README.md, "Formats"). The server cannot read the message, but it knows the sender's public key
 * and the message's position.
 */
import { createHash, createPublicKey, verify } from 'node:crypto';
import type { DisclosedContent } from '../../../../api/routines/routine.ts';
import { SIGNATURE_LABEL } from '../../../../core/portable/messages/encryption-labels.ts';
import type { SignatureStatus } from '../contract.ts';
import type { AccountKeys } from '../keys/key-types.ts';

/** `keys` are the sender's current keys. */
export function verifyProof(
  { bound, content, signature }: DisclosedContent,
  keys: Pick<AccountKeys, 'accountKey' | 'sinceTimeMs'> | undefined,
  timeMs: number,
): SignatureStatus {
  if (keys === undefined) return 'unknown';
  const signed = Buffer.concat([Buffer.from(SIGNATURE_LABEL), sha256(bound), sha256(content)]);
  const x = Buffer.from(keys.accountKey).toString('base64url');
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  if (verify(undefined, signed, key, signature)) return 'holds';
  // The account may have reset its keys since it sent this message.
  return keys.sinceTimeMs > timeMs ? 'unknown' : 'fails';
}

function sha256(data: string | Uint8Array): Buffer {
  return createHash('sha256').update(data).digest();
}
