/** The fields of an encrypted row that the server can read. */
import type { Body } from '../protocol/contract.ts';
import { listMediaIds } from '../protocol/message-files.ts';

export const ENVELOPE = { scheme: 'parley.mls', version: 1, kind: 'app' } as const;

/** Returns the fields that the server needs in order to process the row. */
export function getEnvelopeFields(body: Body): Partial<NonNullable<Body['sealed']>> {
  const mediaIds = listMediaIds(body.message ?? body.edit?.message);
  const expireAfterMs = body.message?.expireAfterMs ?? 0;
  return {
    ...(body.message !== undefined && body.message.silent !== true ? { countable: true } : {}),
    ...(mediaIds.length > 0 ? { mediaIds } : {}),
    ...(expireAfterMs > 0 ? { expireAfterMs } : {}),
  };
}
