/** Reads and marks conversations with one user's permissions. */
import { ignoreReason } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import { encodeMarkerCommand } from '../../../api/conversations/mark-command.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import type { UserChats } from './contract.ts';

export function createUserChats(broker: BrokerClient): UserChats {
  return {
    list: (user) => broker.listOpenConversations(user),
    async getDeliveryState(user, conversation) {
      const request = { conversationId: encodeId('cnv', conversation) };
      const found = await broker
        .query('Conversations.Get', conversation, request, user)
        .catch(ignoreNonMember);
      if (found?.me === undefined) return undefined;
      return { epoch: found.epoch, head: found.head, delivered: found.me.deliveredThrough };
    },
    async readRows(user, conversation, { epoch, delivered: sequence }) {
      const request = {
        conversationId: encodeId('cnv', conversation),
        cursor: { epoch, sequence },
      };
      const { rows, cursor } = await broker.query('Messages.ListRows', conversation, request, user);
      return { rows, through: cursor?.sequence ?? sequence };
    },
    async markRead(user, conversation, through) {
      await broker.propose(encodeMarkerCommand(user, conversation, through, through));
    },
  };
}

/** If the user is not a member of the conversation, treat it as if it did not exist. */
const ignoreNonMember = ignoreReason('NOT_A_MEMBER', 'CONVERSATION_UNKNOWN');
