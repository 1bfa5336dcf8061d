/** Lists and releases quarantines. A release that is interrupted leaves the remaining commands quarantined. */
import { encodeCommand } from '../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID, QUARANTINE_ACTION } from '../core/commands/command.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import { parseId } from '../core/ids.ts';
import { isShardFailure } from '../api/sync/availability.ts';
import type { Stores } from '../api/store-client/stores.ts';
import type { Plain } from '../proto/codec.ts';
import type * as pb from '../proto/gen/parley/admin/v1/quarantine_pb.ts';
import type { QuarantineItem } from '../proto/gen/parley/broker/v1/quarantine_link_pb.ts';
import { BrokerClient } from '../platform/broker-client/broker-client.ts';

export class QuarantineService {
  readonly #broker: BrokerClient;

  constructor(stores: Stores) {
    this.#broker = new BrokerClient(stores);
  }

  async list(): Promise<Plain<pb.ListQuarantinesResponse>> {
    const shards = await Promise.all(
      Array.from({ length: this.#broker.shardCount }, (_, shard) =>
        this.#broker.listQuarantines(shard).catch((error: unknown): undefined => {
          if (!isShardFailure(error)) throw error;
        }),
      ),
    );
    if (shards.length !== this.#broker.shardCount) return this.list();
    return {
      quarantines: shards
        .flat()
        .flatMap((item) => item?.quarantine ?? [])
        .sort((a, b) => a.timeMs - b.timeMs),
      unavailableShards: [...shards.keys()].filter((shard) => shards[shard] === undefined),
    };
  }

  async release({
    id,
    discard,
    force,
  }: Plain<pb.ReleaseQuarantineRequest>): Promise<Plain<pb.ReleaseQuarantineResponse>> {
    const key = parseId(id.startsWith('usr_') ? 'usr' : 'cnv', id, 'id');
    const find = async (): Promise<Plain<QuarantineItem> | undefined> => {
      const items = await this.#broker.listQuarantines(this.#broker.getShard(key));
      return items.find(({ quarantine }) => quarantine?.id === id);
    };
    let item = await find();
    if (item?.quarantine === undefined)
      throw new ParleyError('BAD_FIELD', `${id} is not quarantined: run parley quarantine list`);
    if (discard && !force) assertSafeToDiscard(item.quarantine);
    const { failedIndex } = item;
    for (let isDiscarding = discard; item !== undefined; isDiscarding = false) {
      const indexes: readonly number[] = item.commandIndexes.slice(0, isDiscarding ? 1 : undefined);
      const action = isDiscarding ? QUARANTINE_ACTION.discard : QUARANTINE_ACTION.retry;
      const header = {
        kind: COMMAND_KIND.quarantine,
        timeMs: 0,
        key,
        caller: NO_ID,
        mayBeAcknowledged: false,
      };
      // A retry responds with the kept command's own result, so only the list shows whether it ran.
      const [outcome] = await Promise.all(
        indexes.map((commandIndex) =>
          this.#broker
            .propose(encodeCommand({ ...header, action, failedIndex, commandIndex }))
            .catch(toParleyError),
        ),
      );
      item = await find();
      if (item !== undefined && item.failedIndex !== failedIndex)
        throw new ParleyError(
          'BAD_FIELD',
          `the ${item.quarantine?.command} command failed, so ${id} is still quarantined: install a version that fixes the error in the server log, or drop the command with --discard`,
        );
      if (item?.commandIndexes[0] === indexes[0])
        throw new ParleyError(
          'SHARD_UNAVAILABLE',
          `the release was interrupted${outcome instanceof ParleyError ? ` (${outcome.message})` : ''}: run parley quarantine list, and try again`,
        );
    }
    return {};
  }
}

function assertSafeToDiscard({
  command,
  mayBeAcknowledged,
  mayRestrictAccess,
}: Plain<pb.Quarantine>): void {
  const risks = [
    ...(mayBeAcknowledged ? ['lose or renumber acknowledged messages'] : []),
    ...(mayRestrictAccess ? ['leave access or data that it was meant to remove'] : []),
  ];
  if (risks.length > 0)
    throw new ParleyError(
      'BAD_FIELD',
      `discarding this ${command} command could ${risks.join(', and ')}: retry it on a fixed version, or add --force`,
    );
}
