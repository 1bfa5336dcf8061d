/** Copies the shards' changes of access into the revocation log. Any node can do so at any time, because a repeat adds nothing. */
import { getSettingsKey } from '../../../../broker/placement/shard-settings.ts';
import { text } from '../../../../core/bytes.ts';
import type { AccessRecord } from '../../../../core/commands/access-changes.ts';
import { listShardBatches } from '../../../../core/shard-count.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';
import type { Database } from '../../../../platform/database/database.ts';
import type { ShardPosition } from '../../../../platform/journal/contract.ts';
import { SharedPositions } from '../../../../platform/journal/shared-positions.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type { AccessAnswer } from '../../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { WaitForFollower } from '../contract.ts';
import { appendRevocations } from '../revocation-table.ts';
import { toRevocations } from './conversation-entries.ts';
import { ACCESS_CONSUMER } from './contract.ts';

export interface AccessReaderOptions {
  readonly database: Database;
  readonly broker: Pick<BrokerClient, 'query' | 'shardCount'>;
}

type Position = Pick<ShardPosition, 'shard' | 'epoch' | 'position'>;

/** Querying for the changes after this index returns none. */
export const NOW: number = Number.MAX_SAFE_INTEGER;

export function readAccess(
  { broker }: Pick<AccessReaderOptions, 'broker'>,
  { shard, epoch, position: after }: Position,
): Promise<Plain<AccessAnswer>> {
  return broker.query('Link.Access', getSettingsKey(shard), { shard, after, epoch });
}

/** Earlier epochs were copied before the backup that this epoch began from. */
export async function findStart(options: AccessReaderOptions, shard: number): Promise<Position> {
  const { epoch, epochStart } = await readAccess(options, { shard, epoch: 0, position: NOW });
  return { shard, epoch, position: epochStart };
}

export function decodeRecords({ records }: Plain<AccessAnswer>): AccessRecord[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return records.map((bytes) => JSON.parse(text(bytes)) as AccessRecord);
}

export async function appendRecords(
  database: Database,
  records: readonly AccessRecord[],
): Promise<void> {
  if (records.length === 0) return;
  await database.shortSession((session) =>
    appendRevocations(session, records.flatMap(toRevocations)),
  );
}

/** Yields everything after the position, page by page. */
export async function* readRecords(
  options: Pick<AccessReaderOptions, 'broker'>,
  from: Position,
): AsyncGenerator<AccessRecord[]> {
  for (let position = from, hasMore = true; hasMore;) {
    const page = await readAccess(options, position);
    yield decodeRecords(page);
    position = { shard: from.shard, epoch: page.epoch, position: page.through };
    ({ hasMore } = page);
  }
}

/** Copies everything after the position. */
export async function copyRest(
  options: AccessReaderOptions,
  from: Position,
  signal?: AbortSignal,
): Promise<void> {
  for await (const records of readRecords(options, from)) {
    await appendRecords(options.database, records);
    signal?.throwIfAborted();
  }
}

/**
 * Copies whatever lies after the follower's saved positions, so the result does not depend on a running follower.
 * Rejects while a shard has no leader, or a leader of version 0.7.0.
 */
export function createFollowerWait(options: AccessReaderOptions): WaitForFollower {
  const { database, broker } = options;
  const positions = new SharedPositions({
    ...{ database, consumer: ACCESS_CONSUMER, worker: '', isHelper: true },
    shards: () => broker.shardCount,
  });
  let isPrepared = false;
  const copyAll = async (signal: AbortSignal): Promise<void> => {
    if (!isPrepared) await positions.prepare();
    isPrepared = true;
    const saved = new Map((await positions.list()).map((one) => [one.shard, one]));
    const copyShard = async (shard: number): Promise<void> =>
      copyRest(options, saved.get(shard) ?? (await findStart(options, shard)), signal);
    const { shardCount } = broker;
    for (const batch of listShardBatches(shardCount)) await Promise.all(batch.map(copyShard));
    if (shardCount !== broker.shardCount) await copyAll(signal);
  };
  return async (signal) => {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const abort = (): void => reject(signal.reason);
    signal.addEventListener('abort', abort);
    copyAll(signal).then(resolve, reject);
    await promise.finally(() => signal.removeEventListener('abort', abort));
  };
}
