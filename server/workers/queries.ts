/** Connects the conversation index to the accounts and the stores. */
import { ConversationIndex } from '../../services/indexes/queries/conversation-index.ts';
import { ConversationSource } from '../../services/indexes/queries/conversation-source.ts';
import type { BrokerReader } from '../../platform/broker-client/broker-reader.ts';
import { hasRole } from '../../platform/config/config.ts';
import type { WorkersOptions } from './workers-options.ts';

export function createConversationIndex(
  options: WorkersOptions,
  broker: BrokerReader,
  worker: string,
): ConversationIndex {
  const { accounts, cluster, config, probe, log } = options;
  const shards = (): number => cluster.shards;
  return new ConversationIndex({
    source: new ConversationSource({
      journal: broker.journal,
      broker,
      appUsers: accounts.appUsers,
      shards,
    }),
    getDatabase: () => accounts.requireOpen().database,
    secret: options.secret ?? cluster.hashKey,
    isHelper: !hasRole(config, 'worker'),
    shards,
    worker,
    probe,
    log,
  });
}
