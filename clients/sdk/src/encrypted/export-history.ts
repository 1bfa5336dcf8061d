/**
 * Exports the encrypted conversations that this device can read, in the line-based export format
 * (docs/reference/export-format.md). The server's own export can only show that these conversations exist.
 */
import type { ConversationId, Message, UserId } from '../protocol/contract.ts';
import { listReactors } from './changes.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import { StoredChanges } from './stored-changes.ts';

const PAGE_ROWS = 200;

/** Files are referenced but not downloaded. Rejects if there is no connection. */
export async function* exportHistory(context: EncryptionContext): AsyncGenerator<string> {
  const { client } = context;
  const users = new Set<UserId>([client.me()]);
  yield formatLine({ type: 'history', version: 1 });
  for (const { id, resource } of [...context.sync().machine.logs.values()]) {
    if (resource.encryption !== 'mls' || resource.createTimeMs === undefined) continue;
    const { kind = 'group', name, description, createTimeMs: timeMs, peerUserId = '' } = resource;
    const members = kind === 'direct' ? [...new Set([client.me(), peerUserId])] : undefined;
    for (const member of members ?? []) users.add(member);
    yield formatLine({ type: 'conversation', id, kind, name, description, timeMs, members });
    yield* exportMessages(context, id, users);
  }
  for (const id of users) {
    const { username, displayName } = client.people.known(id) ?? {};
    if (id !== '') yield formatLine({ type: 'person', id, username, name: displayName });
  }
}

async function* exportMessages(
  context: EncryptionContext,
  id: ConversationId,
  users: Set<UserId>,
): AsyncGenerator<string> {
  const { client, store } = context;
  for (let before = (client.getLog(id)?.head ?? 0) + 1; before > 1;) {
    const { messages = [] } = await client.history.readPage(id, { before, limit: PAGE_ROWS });
    const oldest = messages[0]?.sequence ?? 1;
    const changes = new StoredChanges(store, id);
    await changes.load([{ from: oldest, through: before - 1 }]);
    for (const message of messages) {
      if (message.deleted === true || message.content?.message === undefined) continue;
      const { senderUserId = '', sequence, reactions = [] } = message;
      const reacted = reactions.map(({ emoji }) => {
        const reactors = listReactors(changes.of(sequence), emoji).map(({ userId }) => userId);
        return { emoji, people: reactors };
      });
      for (const each of [senderUserId, ...reacted.flatMap((one) => one.people)]) users.add(each);
      const isPinned = client.getLog(id)?.resource.pins?.includes(sequence);
      const shown = { ...toExportRecord(message), reactions: reacted, pinned: isPinned };
      yield formatLine({ type: 'message', conversation: id, ...shown });
    }
    before = oldest < before ? oldest : 1;
  }
}

function toExportRecord({ sequence, senderUserId, timeMs, editTimeMs, content }: Message): object {
  const {
    text,
    attachments = [],
    replyTo,
    custom,
    expireAfterMs,
    fallback,
    threadRoot,
    threadBroadcast,
    forwardOf,
    poll,
  } = content?.message ?? {};
  return {
    ...{ id: String(sequence), sender: senderUserId, timeMs, editTimeMs, expireAfterMs, custom },
    text: text?.body ?? fallback,
    entities: text?.entities?.map(({ userId, ...entity }) => ({ ...entity, person: userId })),
    replyTo: (threadRoot ?? replyTo)?.toString(),
    thread: threadRoot !== undefined && (threadBroadcast === true ? 'broadcast' : 'reply'),
    // Nobody verifies the author that an encrypted forward names.
    forwarded: forwardOf !== undefined,
    poll,
    files: attachments.map(({ mediaId, name = 'file', mimeType }) => {
      return { path: `files/${mediaId}/${name}`, name, mimeType };
    }),
  };
}

/** Serializes one line, omitting empty values. */
function formatLine(fields: object): string {
  const hasValue = (value: unknown): boolean =>
    ![undefined, '', false].includes(value as undefined) &&
    !(Array.isArray(value) && value.length === 0);
  const entries = Object.entries(fields).filter(([, value]) => hasValue(value));
  return `${JSON.stringify(Object.fromEntries(entries))}\n`;
}
