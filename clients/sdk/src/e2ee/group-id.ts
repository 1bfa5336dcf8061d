/** The ID of an MLS group, which names its conversation and the server's epoch at its creation. */
import { toBase64 } from '../media/bytes.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { type Bytes, randomBytes } from './suite.ts';

const RANDOM_BYTES = 16;

/** The epoch is unknown for a DM that does not exist yet. */
export function createGroupId(id: ConversationId, epoch: number | undefined): Bytes {
  const prefix = epoch ? `${id}/${epoch}.` : `${id}/`;
  return new TextEncoder().encode(prefix + toBase64(randomBytes(RANDOM_BYTES)));
}

/** Whether the group was created before the restore that began this epoch. False if its ID names no epoch. */
export function precedesEpoch(groupId: string, epoch = 0): boolean {
  return Number(/\/(\d+)\./.exec(groupId)?.[1]) < epoch;
}
