/** Connects the event topics to the accounts and the stores. */
import { IdResolver } from '../../services/accounts/applications/id-resolver.ts';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { ServiceTopics } from '../../services/backend/events/topic-service.ts';
import { KAFKA_GROUP } from '../../services/backend/kafka/kafka-sink.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { getGroupName } from '../../services/backend/webhooks/webhook-runner.ts';
import type { BrokerReader } from '../../platform/broker-client/broker-reader.ts';
import type { WorkersOptions } from './workers-options.ts';

interface TopicSources {
  readonly target: DatabaseTarget;
  readonly broker: BrokerReader;
  readonly ids: IdResolver;
  readonly worker: string;
}

export function createIdResolver({ accounts }: WorkersOptions, broker: BrokerReader): IdResolver {
  return new IdResolver({
    findAccounts: (userIds) => accounts.appUsers.findIncludingErased(userIds),
    readDetails: (conversation) => broker.readDetails(conversation),
    clock: REAL_CLOCK,
  });
}

export function createTopics(options: WorkersOptions, sources: TopicSources): ServiceTopics {
  const { accounts, cluster, config } = options;
  return new ServiceTopics({
    ...options,
    ...sources,
    shards: () => cluster.shards,
    initialShards: cluster.initialShards ?? cluster.shards,
    findReport: async (reportId) => accounts.requireOpen().identity.findReport(reportId),
    isReservedGroup: (group) =>
      group.startsWith(getGroupName('whk_')) ||
      (group === KAFKA_GROUP && !config.kafkaUrl.isEmpty()),
  });
}
