/** The things that people do on the server between the trial and the final import. */
import assert from 'node:assert/strict';
import type { Json } from '../../../harness/users/rest-user.ts';
import { ACTIVE, EXPIRING, POST_ACTIONS } from './export-pair.ts';
import type { ImportTarget } from './import-target.ts';
import type { Source } from './source.ts';
import {
  USER_POST,
  type StoredChat,
  type StoredContent,
  type StoredMessage,
} from './stored-content.ts';

type Call = (person: string, method: string, path: string, body?: Json) => Promise<Json>;
type Action = (typeof POST_ACTIONS)[number];

export async function actAsUsers(
  target: ImportTarget,
  { format, chats }: Source,
  stored: StoredContent,
): Promise<void> {
  const call: Call = (person, ...request) => target.call(`${format}-${person}`, ...request);
  for (const { id, posts } of chats) {
    const chat = stored.chats.get(id);
    if (chat === undefined) continue;
    const path = `conversations/${chat.conversationId}`;
    if (id === `${ACTIVE}-unarchived`) await call('ann', 'PATCH', path, { archived: false });
    for (const post of posts) {
      const action = POST_ACTIONS.find((each) => post.id.endsWith(`-${each}`));
      if (action !== undefined && !post.isAbsent)
        await actOnPost(call, chat, String(post.timeMs), action);
    }
    if (id.startsWith(`${ACTIVE}-details`))
      await call('ann', 'PATCH', path, {
        name: `${format}-${id}-ours`,
        topic: 'our topic',
        description: 'our purpose',
      });
    if (id.startsWith(ACTIVE) || [`${EXPIRING}-dm`, 'pair', 'big'].includes(id))
      await call('bob', 'POST', `${path}/messages`, {
        body: { message: { text: { body: USER_POST } } },
      });
    // The final export adds a channel with this name.
    if (id === `${ACTIVE}-random`) await call('ann', 'PATCH', path, { name: `${format}-added` });
    if (id === `${ACTIVE}-archived`) await call('ann', 'PATCH', path, { archived: true });
    // This post is far older than the rows that an interrupted import checks.
    if (id === 'big')
      await call(
        'bob',
        'DELETE',
        `${path}/messages/${[...chat.messages.values()][30]?.sequences[0]}`,
      );
  }
  await call('eve', 'PATCH', 'users/me', { displayName: 'Eve Parley', title: '' });
  if (format === 'parley') await deleteItems(target, call);
}

async function actOnPost(call: Call, chat: StoredChat, key: string, action: Action): Promise<void> {
  const message = chat.messages.get(key) ?? assert.fail(`the trial did not store ${key}`);
  const base = `conversations/${chat.conversationId}/messages`;
  const [sequence] = message.sequences;
  const send = (body: Json) => call('ann', 'POST', base, { body });
  const remove = async ({ sequences, fixed }: StoredMessage): Promise<void> => {
    for (const each of sequences) await call(String(fixed['sender']), 'DELETE', `${base}/${each}`);
  };
  const actions: Record<Action, () => Promise<unknown>> = {
    delete: () => remove(message),
    edit: () =>
      call('bob', 'PATCH', `${base}/${sequence}`, {
        message: { text: { body: 'edited in Parley' } },
      }),
    react: async () => {
      await call('dan', 'PUT', `${base}/${sequence}/reactions/👍`, {});
      // The final export can have this reaction too.
      await call('cid', 'PUT', `${base}/${sequence}/reactions/🚀`, {});
    },
    unreact: () => call('dan', 'DELETE', `${base}/${sequence}/reactions/🔥`),
    pin: () => send({ pin: { target: { sequence }, op: 'add' } }),
    unpin: () => send({ pin: { target: { sequence }, op: 'remove' } }),
    reply: () => send({ message: { text: { body: USER_POST }, threadRoot: sequence } }),
    deleteReply: () =>
      remove([...chat.messages.values()].find(({ parent }) => parent === key) ?? assert.fail(key)),
    deleteFile: () => call('bob', 'DELETE', `media/${message.files[0]?.mediaId}`),
  };
  await actions[action]();
}

async function deleteItems(target: ImportTarget, call: Call): Promise<void> {
  await call('ann', 'DELETE', 'emoji/parley-deleted');
  await call('dan', 'POST', 'user-data', { kind: 'draft', key: 'deleted', value: '' });
  const { items } = await call('dan', 'GET', 'scheduled');
  const item = (items as Json[]).find((each) => JSON.stringify(each).includes('deleted'));
  await call('dan', 'DELETE', `scheduled/${String(item?.['itemId'])}`);
  const { userGroups } = await call('ann', 'GET', 'user-groups');
  const group = (userGroups as Json[]).find(({ handle }) => handle === 'deleted');
  await target.callAdmin((admin) =>
    admin.deleteUserGroup({ userGroupId: String(group?.['userGroupId']) }),
  );
}
