/** Reads a shard's quarantines for the operator and for workers, without any content. */
import { ByteWriter, hex, sameBytes, toDataView } from '../../core/bytes.ts';
import {
  COMMAND_HEADER_BYTES,
  COMMAND_KIND,
  commandKind,
  readTimestamp,
} from '../../core/commands/command.ts';
import { ID_BYTES, splitRawIds } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  QuarantineAnswer,
  QuarantineQuery,
} from '../../proto/gen/parley/broker/v1/quarantine_link_pb.ts';
import { describeCommand, mayRestrictAccess } from '../runtime/quarantine/command-traits.ts';
import { requireServerCaller } from './mirror-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { involves } from '../runtime/quarantine/quarantine-table.ts';

const INDEXES_MAX = 128;

export async function readQuarantines(
  context: ReadContext,
  { shard, involving }: Plain<QuarantineQuery>,
): Promise<ReadResult<QuarantineAnswer>> {
  requireServerCaller(context);
  const index = await context.reads.readIndex(shard);
  const items = context.reads
    .listQuarantines(shard)
    .filter((one) => involving.length === 0 || involves(one, involving))
    .flatMap(({ commands, failedIndex, mayBeAcknowledged }) =>
      commands.slice(0, 1).map((first) => ({
        quarantine: {
          ...describeCommand(first.payload),
          shard,
          index: first.index,
          timeMs: readTimestamp(toDataView(first.payload)),
          keptCommands: commands.length,
          mayBeAcknowledged,
          mayRestrictAccess: mayRestrictAccess(first.payload),
        },
        failedIndex,
        commandIndexes: commands.slice(0, INDEXES_MAX).map((kept) => kept.index),
      })),
    );
  return { response: { items }, index };
}

/** Returns `left`, followed by the conversations that only the kept commands of the caller's account name. */
export function addKeptMemberships(
  { reads, caller: { user } }: ReadContext,
  { open, left }: { readonly open: Uint8Array; readonly left: Uint8Array },
): Uint8Array {
  const quarantine = reads
    .listQuarantines(reads.getShard(user))
    .find(({ key }) => sameBytes(key, user));
  const listed = new Set([...splitRawIds(open), ...splitRawIds(left)].map(hex));
  const out = new ByteWriter(left.length + ID_BYTES).raw(left);
  for (const { payload } of quarantine?.commands ?? []) {
    const conversation = payload.subarray(COMMAND_HEADER_BYTES, COMMAND_HEADER_BYTES + ID_BYTES);
    if (commandKind(payload) !== COMMAND_KIND.accountMembership || listed.has(hex(conversation)))
      continue;
    listed.add(hex(conversation));
    out.raw(conversation);
  }
  return out.finish();
}
