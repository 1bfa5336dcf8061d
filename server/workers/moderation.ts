/** Connects the admin API's moderation methods to the stores. */
import type { GroupDeletion } from '../../services/accounts/privacy/contract.ts';
import { ConversationStore } from '../../services/backend/server-api/conversation-store.ts';
import { GroupMembers } from '../../services/backend/server-api/group-members.ts';
import { MessageSender } from '../../services/backend/server-api/message-sender.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { IdentityGateway } from '../accounts/identity-port.ts';
import { ModerationService } from '../../admin/moderation-service.ts';
import { createSendContext } from '../../platform/broker-client/send-context.ts';
import type { WorkersOptions } from './workers-options.ts';

export function createModeration(options: WorkersOptions): ModerationService {
  const { config, cluster, files: media } = options;
  const store = new ConversationStore(options.stores);
  return new ModerationService({
    store,
    members: createMembers(options, store),
    sender: new MessageSender({ store, media, context: createSendContext(config, cluster) }),
  });
}

export function createGroupDeletion(options: WorkersOptions): GroupDeletion {
  const store = new ConversationStore(options.stores);
  const members = createMembers(options, store);
  return {
    isDeleted: async (raw) => (await store.readDetails(raw)).deleted,
    async delete(raw) {
      const { application } = await store.readDetails(raw);
      await members.disband({ raw, application, ifVersion: 0 });
      // If this fails, a periodic scan releases the files.
      await options.files.mediaChanged({ conversation: raw, sequence: 0 }).catch(() => undefined);
    },
  };
}

function createMembers(options: WorkersOptions, store: ConversationStore): GroupMembers {
  const identity = new IdentityGateway(options.identity, REAL_CLOCK);
  return new GroupMembers({ store, revokeGuests: (guests) => identity.revokeGuests(guests) });
}
