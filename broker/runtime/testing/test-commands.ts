/** Users and commands for store tests: Ana and Bo in their direct conversation, and groups that Ana creates. */
import { text } from '../../../core/bytes.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND } from '../../../core/commands/command.ts';
import { directConversationRaw, groupConversationRaw } from '../../../core/ids.ts';
import { RowView } from '../../../core/commands/row.ts';
import {
  OPEN_GROUP,
  type SendOptions,
  testId,
  buildSendCommand,
} from '../../conversation/test-kit.ts';
import type { TestGateway } from './test-gateway.ts';
import type { TestNode } from './test-node.ts';

export const ANA: Uint8Array = testId(1);
export const BO: Uint8Array = testId(2);
export const CEM: Uint8Array = testId(3);
export const DIRECT: Uint8Array = directConversationRaw(ANA, BO);
/** A range that covers all rows of a conversation. */
export const ALL_ROWS = { from: 1, through: 1e9, limit: 1e9, newest: false } as const;

/** Builds Ana's message number `clientSeq` in the direct conversation. */
export function buildMessage(clientSeq: number, more: Partial<SendOptions> = {}): Uint8Array {
  return buildSendCommand({
    to: DIRECT,
    from: ANA,
    peer: BO,
    outbox: testId(1, 7),
    clientSeq,
    after: clientSeq - 1,
    clientMessageId: testId(clientSeq, 9),
    text: `hello ${clientSeq}`,
    ...more,
  });
}

/** Bo blocks or unblocks Ana. */
export function setBlock(blocked: boolean): Uint8Array {
  const kind = COMMAND_KIND.setBlock;
  return encodeCommand({ kind, timeMs: 0, key: DIRECT, caller: BO, peer: ANA, blocked });
}

export function sendMany(gateway: TestGateway, from: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => gateway.command(buildMessage(from + i)));
}

/** Ana creates a group. Its id is derived from `requestId`. */
export function createGroup(requestId: Uint8Array, members: readonly Uint8Array[]): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.createGroup,
    timeMs: 0,
    key: groupConversationRaw(ANA, requestId),
    caller: ANA,
    requestId,
    name: 'crew',
    members,
    settings: OPEN_GROUP,
  });
}

export function removeMember(conversation: Uint8Array, user: Uint8Array): Uint8Array {
  return encodeCommand({
    kind: COMMAND_KIND.removeMember,
    timeMs: 0,
    key: conversation,
    caller: ANA,
    user,
  });
}

export function getBodies(rows: readonly { readonly row: Uint8Array }[]): string[] {
  return rows.map(({ row }) => text(new RowView(row).body));
}

export function readUnreadCount(node: TestNode, user: Uint8Array): Promise<number | undefined> {
  return node.until(
    node.store.reads.loadConversation(DIRECT).then((view) => view?.me(user)?.unreadCount),
  );
}
