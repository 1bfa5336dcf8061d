/** Deletes the restored messages that retention deleted after the backup, regardless of the current period. */
import { hex } from '../../../../core/bytes.ts';
import { COMMAND_KIND, NO_ID } from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import { decodeUuid, SEQUENCE_MAX } from '../../../../core/ids.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { Message } from '../../../../proto/gen/parley/v1/types_pb.ts';
import type { ConversationEntry } from './conversation-entries.ts';

type StoredMessage = Pick<Plain<Message>, 'sequence' | 'timeMs' | 'clientMessageId' | 'deleted'>;

interface StatePage {
  readonly conversation?: { readonly createTimeMs: number } | undefined;
  readonly messages: readonly StoredMessage[];
  readonly through: number;
  readonly hasMore: boolean;
}

export interface TrimTarget {
  propose(command: Uint8Array): Promise<{ readonly replayed: boolean }>;
  readonly journal: {
    readState(
      key: Uint8Array,
      reached: { readonly through: number; readonly changesThrough: number },
    ): Promise<StatePage | undefined>;
  };
}

/** Returns true if anything was deleted. */
export async function replayTrims(
  broker: TrimTarget,
  key: Uint8Array,
  { createTimeMs, trimmed }: ConversationEntry,
): Promise<boolean> {
  if (trimmed === undefined) return false;
  const header = { timeMs: 0, key, caller: NO_ID };
  const propose = async (command: Parameters<typeof encodeCommand>[0]): Promise<boolean> =>
    !(await broker.propose(encodeCommand(command))).replayed;
  const deleteMessage = ({
    sequence,
    timeMs,
    clientMessageId,
  }: StoredMessage): Promise<boolean> => {
    const message = {
      sequence,
      timeMs,
      clientMessageId: hex(decodeUuid(clientMessageId) ?? NO_ID),
    };
    const step = { is: 'deleteMessage', message } as const;
    return propose({ ...header, kind: COMMAND_KIND.reapplyAccess, createTimeMs, step });
  };
  let hasDeleted = false;
  for (let after = 0; after < trimmed.through;) {
    const reached = { through: after, changesThrough: SEQUENCE_MAX };
    const page = await broker.journal.readState(key, reached);
    if (page?.conversation?.createTimeMs !== createTimeMs) break;
    const end = page.messages.findIndex(
      ({ sequence, timeMs }) => sequence > trimmed.through || timeMs > trimmed.sentByMs,
    );
    const gone = page.messages.slice(0, end < 0 ? undefined : end).filter((one) => !one.deleted);
    // A bulk trim does nothing if a restored member has not read its rows.
    const through = gone.findLast(({ sequence }) => sequence < trimmed.firstKept)?.sequence ?? 0;
    const bulk = { kind: COMMAND_KIND.trim, deletes: false, from: after + 1, through, dueMs: 0 };
    const isTrimmed = through > 0 && (await propose({ ...header, ...bulk }));
    const rest = gone.filter(({ sequence }) => !isTrimmed || sequence > through);
    const deleted = await Promise.all(rest.map(deleteMessage));
    hasDeleted ||= isTrimmed || deleted.includes(true);
    if (end >= 0 || !page.hasMore) break;
    after = page.through;
  }
  return hasDeleted;
}
