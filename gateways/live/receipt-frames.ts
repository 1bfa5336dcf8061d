/** Converts receipts to the format that clients receive. */
import { encodeId } from '../../core/ids.ts';
import type { ReceiptsPayload } from '../../core/wire/link-payload.ts';
import type { ServerFrame } from '../../api/methods/contract.ts';

export function toReceiptsFrame(conversationId: string, receipts: ReceiptsPayload): ServerFrame {
  switch (receipts.is) {
    case 'peer': {
      const { deliveredThrough, readThrough, timeMs } = receipts;
      const userId = encodeId('usr', receipts.user);
      return {
        receipts: { conversationId, peer: { userId, deliveredThrough, readThrough, timeMs } },
      };
    }
    case 'counts':
      return { receipts: { conversationId, counts: [...receipts.items] } };
    case 'thread': {
      const { is: _, root, head, participants, ...summary } = receipts;
      const participantUserIds = participants.map((user) => encodeId('usr', user));
      const thread = { root, head, thread: { ...summary, participantUserIds } };
      return { receipts: { conversationId, thread } };
    }
    case 'me': {
      const { deliveredThrough, readThrough, unreadCount, mentionCount, head } = receipts;
      return {
        receipts: {
          conversationId,
          me: { deliveredThrough, readThrough, unreadCount, mentionCount, head },
        },
      };
    }
  }
}
