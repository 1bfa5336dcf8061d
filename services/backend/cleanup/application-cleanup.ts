/** Connects the cleanup of applications to the services that store their data. */
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { ignoreReason } from '../../../core/errors.ts';
import { ROLE } from '../../../core/commands/facts.ts';
import { encodeId, parseId, type UserId } from '../../../core/ids.ts';
import { ApplicationCleaner, type ApplicationData } from '../../accounts/applications/cleaner.ts';
import type { IdResolver } from '../../accounts/applications/id-resolver.ts';
import type { PrivacyOperations } from '../../accounts/privacy/contract.ts';
import type { ConversationIndex } from '../../indexes/queries/conversation-index.ts';
import type { MediaService } from '../../media/media.ts';
import { ConversationStore } from '../server-api/conversation-store.ts';
import type { NodeContext } from '../../../platform/service/descriptor.ts';
import type { ApplicationTable } from '../../accounts/applications/application-table.ts';
import type { AppUsers } from '../../accounts/identity/app-users/app-users.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';

interface CleanupOptions extends NodeContext {
  readonly accounts: { requireOpen(): { readonly applicationTable: ApplicationTable } };
  readonly appUsers: AppUsers;
  readonly ids: IdResolver;
  readonly files: MediaService;
  readonly audit: AuditLog;
  readonly services: {
    readonly privacy: PrivacyOperations;
    readonly queries: Pick<ConversationIndex, 'listAll'>;
  };
}

export class ApplicationCleanup extends ApplicationCleaner {
  constructor(options: CleanupOptions) {
    const table = (): ApplicationTable => options.accounts.requireOpen().applicationTable;
    super({ ...options, table, data: connectData(options), epoch: options.cluster.epoch });
  }

  readonly eraseUser = (userId: UserId): Promise<void> => this.dismissErased(userId);
  readonly metrics = (): [] => [];
}

function connectData(options: CleanupOptions): ApplicationData {
  const { appUsers, broker, files, ids, services } = options;
  const store = new ConversationStore(options.stores);
  return {
    listMemberships: (userId) => broker.listConversations(parseId('usr', userId, 'user')),
    async removeMember(application, conversation, userId) {
      const [found] = (await ids.resolveConversations([encodeId('cnv', conversation)])).values();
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
      for (const service of options.listServices()) await service.removeApplication?.(application);
    },
    eraseUsers: (application) => appUsers.deleteAll(application),
    syncHolds: () => services.privacy.syncHolds(),
    listConversations: (application) => services.queries.listAll(application),
    async deleteConversation(application, conversation) {
      await store.delete(conversation, application);
      // A node without clients has no media service. A periodic scan then releases the files.
      await files.mediaChanged({ conversation, sequence: 0 }).catch(() => undefined);
    },
  };
}

const ignoreUnknown = ignoreReason('CONVERSATION_UNKNOWN');
