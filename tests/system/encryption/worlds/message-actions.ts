/** Actions on messages, and on a member's own view of a conversation. */
import assert from 'node:assert/strict';
import { type MessageRef, openThread } from '@parley/sdk';
import type { ActionName } from '../../../../clients/sdk/test/conversation-actions.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import {
  type Action,
  anyMember,
  byMember,
  byMemberOn,
  type Candidates,
  inChat,
  isGroup,
  type Scene,
  senders,
} from './action.ts';
import { type Chat, listReadable, type ModelMessage, recordDeletion } from './chat-model.ts';
import { type World, waitUntilSent } from './world.ts';

interface OwnState {
  readonly historyFrom?: number;
  readonly hidden?: readonly number[];
}

/** Omits the messages from before encryption was turned on, which encrypted rows cannot change. */
const listCurrent = (name: string, chat: Chat): ModelMessage[] =>
  listReadable(chat, name).filter(({ isEncrypted }) => isEncrypted === chat.isEncrypted);
const listOwn = (name: string, chat: Chat): ModelMessage[] =>
  listCurrent(name, chat).filter(({ sender }) => sender === name);
const listRoots = (name: string, chat: Chat): ModelMessage[] =>
  listCurrent(name, chat).filter(({ isReply }) => !isReply);
const pinners: Candidates = (chat, state, world) =>
  senders(chat, state, world).filter(
    (name) => !isGroup(chat) || state.roles.get(name) !== 'member',
  );

function changeMessage(
  { world, chat, device }: Scene,
  { key, text }: ModelMessage,
  change: () => MessageRef,
): Promise<number> {
  world.note(text);
  return device.viewMessage(chat.id, key, () => waitUntilSent(change(), `the change to ${text}`));
}

async function waitForOwnState(
  { chat, device }: Scene,
  isStored: (me: OwnState) => boolean | undefined,
): Promise<void> {
  await waitFor(async () => {
    const request = { conversationId: chat.id };
    const { me = {} } = await device.client.call<{ me?: OwnState }>('Conversations.Get', request);
    return isStored(me);
  }, `the server to store what ${device.name} hid in ${chat.label}`);
}

async function expectBackendRejected({ server }: World, { id }: Chat): Promise<void> {
  const request = { conversation: `parley:${id}`, text: 'from the backend' };
  const { json } = await server.backend.request('POST messages', request);
  assert.equal(json.reason, 'ENCRYPTION_MISMATCH', JSON.stringify(json));
}

export const MESSAGE_ACTIONS = {
  /** Sometimes two members send at once, so that their commits compete. */
  send: inChat(senders, async (world, chat, name, state) => {
    if (world.chance(0.3) && chat.kind === 'backend') await expectBackendRejected(world, chat);
    const other = world.chance(0.3) ? world.pick(world.listSenders(chat, state)) : undefined;
    const actors = [];
    for (const each of new Set([name, other ?? name]))
      actors.push(await world.getActor(chat, each));
    await Promise.all(actors.map((actor) => world.send(chat, actor)));
    // A seed must pick the same messages later, whichever of the two came first.
    chat.messages.sort((a, b) => a.text.localeCompare(b.text));
  }),
  read: byMember(anyMember, ({ world, chat, person, device }) =>
    world.checkHistory(chat, person.name, device),
  ),
  edit: byMemberOn(senders, listOwn, async (scene, message) => {
    const body = `${message.text}'`;
    await changeMessage(scene, message, () =>
      scene.conversation.edit(message.key, { text: { body } }),
    );
    message.text = body;
  }),
  react: byMemberOn(senders, listCurrent, (scene, message) =>
    changeMessage(scene, message, () => scene.conversation.react(message.key, '👍', true)),
  ),
  pin: byMemberOn(pinners, listRoots, (scene, message) =>
    changeMessage(scene, message, () => scene.conversation.pin(message.key, true)),
  ),
  replyInThread: byMemberOn(senders, listRoots, (scene, { sequence }) =>
    scene.world.send(scene.chat, {
      ...scene,
      conversation: openThread(scene.conversation, sequence),
    }),
  ),
  followThread: byMemberOn(senders, listRoots, ({ world, conversation }, { sequence }) =>
    openThread(conversation, sequence).setFollowing(world.chance(0.7)),
  ),
  deleteForEveryone: byMemberOn(senders, listOwn, async (scene, message) => {
    await changeMessage(scene, message, () => scene.conversation.remove(message.key, 'all'));
    recordDeletion(message);
  }),
  /** Everyone reads, because retention trims the rows that all members have read, and deletes the others one by one. */
  markRead: inChat(anyMember, async (world, chat) => {
    for (const name of chat.members) {
      const { conversation } = await world.getActor(chat, name);
      conversation.markRead(conversation.info.get().head);
    }
  }),
  clearHistory: byMember(anyMember, async (scene) => {
    const { head } = scene.conversation.info.get();
    scene.conversation.clear();
    scene.world.subject = scene.person.name;
    await waitForOwnState(scene, ({ historyFrom = 1 }) => historyFrom > head);
    for (const { readers } of scene.chat.messages) readers.delete(scene.person.name);
  }),
  deleteForMe: byMemberOn(
    anyMember,
    (name, chat) => listReadable(chat, name),
    async (scene, message) => {
      await changeMessage(scene, message, () => scene.conversation.remove(message.key, 'me'));
      await waitForOwnState(scene, ({ hidden }) => hidden?.includes(message.sequence));
      message.readers.delete(scene.person.name);
    },
  ),
  muteOrArchive: byMember(anyMember, ({ world, conversation }) => {
    const { archived, notify } = conversation.info.get();
    if (world.chance(0.5)) conversation.arrange({ archived: !archived });
    else conversation.notify(notify === 'none' ? 'all' : 'none');
  }),
  moderateMessage: inChat(
    (chat, { closed }) =>
      closed ? [] : chat.messages.filter(({ isDeleted, age }) => !isDeleted && age !== 'overdue'),
    async (world, chat, message) => {
      const { sequence } = message;
      world.note(`${message.text} in ${chat.label}`);
      if (world.chance(0.5)) await world.callBackend(chat, `DELETE /messages/${sequence}`);
      else await world.server.admin.removeMessage({ conversationId: chat.id, sequence });
      recordDeletion(message);
    },
  ),
} satisfies Partial<Record<ActionName, Action>>;
