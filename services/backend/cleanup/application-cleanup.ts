/** Connects the cleanup of applications to the services that store their data. */
import type { ApplicationId } from '../../../core/application.ts';
import { COMMAND_KIND } from '../../../core/command.ts';
import { toParleyError } from '../../../core/errors.ts';
import { ROLE } from '../../../core/facts.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import { ApplicationCleaner, type ApplicationData } from '../../accounts/applications/cleaner.ts';
import type { IdResolver } from '../../accounts/applications/id-resolver.ts';
import type { BrokerQueries } from '../../../platform/broker-client/broker-queries.ts';
import type { PrivacyOperations } from '../../accounts/privacy/contract.ts';
import type { ApplicationConversations } from '../../indexes/queries/contract.ts';
import { ConversationStore } from '../server-api/conversation-store.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { WorkersOptions } from '../../../server/workers/workers-options.ts';

interface CleanupSources {
  readonly broker: BrokerQueries;
  readonly ids: IdResolver;
  readonly privacy: PrivacyOperations;
  readonly conversations: ApplicationConversations;
  readonly subscriptions: readonly { removeApplication(id: ApplicationId): Promise<void> }[];
}

export function startCleaner(options: WorkersOptions, sources: CleanupSources): ApplicationCleaner {
  const { accounts, cluster, files } = options;
  const store = new ConversationStore(options.stores);
  const data: ApplicationData = {
    listMemberships: (userId) => sources.broker.listConversations(parseId('usr', userId, 'user')),
    async removeMember(application, conversation, userId) {
      const [found] = (
        await sources.ids.resolveConversations([encodeId('cnv', conversation)])
      ).values();
      if (found?.application !== application || !found.isApplicationOwned) return;
      const removal = {
        kind: COMMAND_KIND.manageMembers,
        change: 'removed',
        role: ROLE.member,
      } as const;
      const users = [parseId('usr', userId, 'user')];
      await store.change(conversation, { ...removal, users }, application).catch(ignoreUnknown);
    },
    async removeSubscriptions(application) {
      for (const service of sources.subscriptions) await service.removeApplication(application);
    },
    eraseUsers: (application) => accounts.appUsers.deleteAll(application),
    syncHolds: () => sources.privacy.syncHolds(),
    listConversations: (application) => sources.conversations.listAll(application),
    async deleteConversation(application, conversation) {
      await store.delete(conversation, application);
      // A node without clients has no media service. A periodic scan then releases the files.
      await files.mediaChanged({ conversation, sequence: 0 }).catch(() => undefined);
    },
  };
  const cleaner = new ApplicationCleaner({
    ...options,
    data,
    table: () => accounts.requireOpen().applicationTable,
    epoch: cluster.epoch,
    clock: REAL_CLOCK,
    timers: REAL_TIMERS,
  });
  for (const job of cleaner.jobs) job.start();
  return cleaner;
}

function ignoreUnknown(thrown: unknown): void {
  if (toParleyError(thrown).reason !== 'CONVERSATION_UNKNOWN') throw thrown;
}
