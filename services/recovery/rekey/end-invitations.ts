/** Ends the invite links of all groups and channels, because the old key and a backup reveal them. */
import { randomBytes } from 'node:crypto';
import { EMPTY } from '../../../core/bytes.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ignoreReason, toErrorMessage, wrapError } from '../../../core/errors.ts';
import { encodeId, splitRawIds } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import type { BackupNode } from '../backup/backup-node.ts';

const COMMANDS_AT_ONCE = 256;
const SECRET_BYTES = 8;

/** `node` must hold all shards. Returns the number of conversations that had links. */
export async function endInvitations(node: BackupNode, log: Logger): Promise<number> {
  const store = await node.openIsolatedStore(log);
  const { broker } = store;
  let count = 0;
  try {
    // The listing has only flushed conversations. A query waits until its shard has applied its log.
    for (let shard = 0; shard < broker.shardCount; shard++)
      await broker.journal.stored(shard, EMPTY);
    await store.flush();
    for (let shard = 0; shard < broker.shardCount; shard++)
      for (let after: Uint8Array | undefined = EMPTY; after !== undefined;) {
        const keys = splitRawIds((await broker.journal.stored(shard, after)).conversations);
        for (const some of splitIntoChunks(keys, COMMANDS_AT_ONCE)) {
          const ended = await Promise.all(some.map((key) => endInvitationsOf(broker, key)));
          count += ended.filter(Boolean).length;
        }
        after = keys.at(-1);
      }
    return count;
  } finally {
    await store.close();
  }
}

async function endInvitationsOf(broker: BrokerClient, key: Uint8Array): Promise<boolean> {
  const header = { kind: COMMAND_KIND.reapplyAccess, timeMs: 0, key, caller: NO_ID };
  const step = { is: 'endAllInvites', secret: randomBytes(SECRET_BYTES).toString('hex') } as const;
  try {
    const answer = await broker
      .propose(encodeCommand({ ...header, createTimeMs: 0, step }))
      .catch(ignoreReason('CONVERSATION_UNKNOWN'));
    return answer?.replayed === false;
  } catch (cause) {
    throw wrapError(
      'SHARD_UNAVAILABLE',
      `cannot end the invite links of ${encodeId('cnv', key)}: ${toErrorMessage(cause)}. Fix that on the server, create a backup, and repeat the command`,
      cause,
    );
  }
}
