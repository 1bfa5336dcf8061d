import { EMPTY } from '../../core/bytes.ts';
import { SEND_FLAG } from '../../core/commands/command.ts';
import type { BodyKind } from '../../core/commands/row.ts';
import { decodeId, ID_BYTES } from '../../core/ids.ts';
import { badField } from './field-errors.ts';

/** The metadata that the store needs about a send's content. */
export interface ContentFacts {
  readonly bodyKind: BodyKind;
  /** A bitmask of SEND_FLAG values. */
  readonly flags: number;
  readonly target: number;
  readonly threadRoot?: number;
  /** The message expires after this many seconds. */
  readonly expireAfterS?: number;
  /** 16 bytes per user, without duplicates. For a reaction, this holds the zero-padded emoji. */
  readonly mentions: Uint8Array;
  /** True if the message or edit has a `mention_group` entity. */
  readonly mentionsGroups?: boolean;
  /** The message being forwarded. */
  readonly forwardOf?: Uint8Array | undefined;
  /** The files that the content references. */
  readonly mediaIds?: readonly string[] | undefined;
}

/** Returns the send flag for the thread fields of a plain or encrypted message at `field`. */
export function toBroadcastFlag(
  message: { readonly threadRoot: number; readonly threadBroadcast: boolean },
  field: string,
): number {
  if (!message.threadBroadcast) return 0;
  if (message.threadRoot === 0) throw badField(`${field}.threadBroadcast`, 'requires threadRoot');
  return SEND_FLAG.threadBroadcast;
}

/** Returns the value of `mentions` for valid user IDs. */
export function toMentionBytes(userIds: ReadonlySet<string>): Uint8Array {
  if (userIds.size === 0) return EMPTY;
  const raw = new Uint8Array(userIds.size * ID_BYTES);
  for (const [i, id] of [...userIds].entries()) raw.set(decodeId('usr', id) ?? EMPTY, i * ID_BYTES);
  return raw;
}
