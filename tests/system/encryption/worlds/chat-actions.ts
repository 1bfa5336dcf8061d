/** Actions that create conversations, or change their settings or members. */
import assert from 'node:assert/strict';
import type { Conversation } from '@parley/sdk';
import type { ActionName } from '../../../../clients/sdk/test/conversation-actions.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import {
  type Action,
  admins,
  byMember,
  byMemberOn,
  type Candidates,
  inChat,
  isGroup,
  owners,
  senders,
} from './action.ts';
import {
  type Chat,
  recordJoin,
  recordLeave,
  recordRemoval,
  recordRetention,
} from './chat-model.ts';
import { HOUR_MS } from './world-server.ts';
import { type ChatState, type Person, type World } from './world.ts';

const CHATS_MAX = 4;

/** Returns two or three people, none of whom has blocked another. */
function pickFounders(world: World, count: number): Person[] {
  const founders: Person[] = [];
  for (const person of world.shuffle(world.people))
    if (founders.every(({ name }) => !world.isBlocked(name, person.name))) founders.push(person);
  return founders.slice(0, count);
}

export async function createGroup(
  world: World,
  how: 'encrypted' | 'plaintext' | 'backend',
): Promise<void> {
  const people = pickFounders(world, world.chance(0.5) ? 2 : 3);
  const [owner = assert.fail(), ...others] = people;
  const name = world.label('Group ');
  const fields = {
    name,
    founders: people.map((each) => each.name),
    isEncrypted: how !== 'plaintext',
  };
  if (how === 'backend') {
    const members = people.map(({ userId }, i) => ({
      user: `parley:${userId}`,
      role: i === 0 ? 'owner' : 'member',
    }));
    const route = `PUT conversations/${world.label(`world${world.seed}-`)}`;
    const { conversationId } = await world.server.backend.call<{ conversationId: string }>(route, {
      name,
      members,
    });
    await world.server.backend.call(route, { encryption: 'mls' });
    world.addChat({ ...fields, id: conversationId, kind: 'backend' });
    return;
  }
  const { client } = await world.useDevice(owner);
  const group = { name, members: others.map(({ userId }) => userId) };
  const conversation =
    how === 'encrypted' ? client.encrypted?.createGroup(group) : client.createGroup(group);
  assert.ok(conversation);
  await waitFor(
    () => conversation.info.get().onServer,
    () => `${name} to be created: ${conversation.info.get().failed}`,
  );
  const chat = world.addChat({ ...fields, id: conversation.id, kind: 'group' });
  await world.send(chat, await world.getActor(chat, owner.name));
}

export async function createDirect(world: World): Promise<void> {
  const [person = assert.fail(), peer = assert.fail()] = pickFounders(world, 2);
  const device = await world.useDevice(person);
  const conversation = device.client.direct(peer.userId);
  const founders = [person.name, peer.name];
  const chat = world.addChat({
    id: conversation.id,
    kind: 'direct',
    name: undefined,
    founders,
    isEncrypted: true,
  });
  await world.send(chat, { person, device, conversation });
  await waitFor(() => conversation.info.get().encrypted, 'the DM to be encrypted');
}

async function openGroupDm(world: World): Promise<boolean> {
  let chat = world.model.chats.find(({ kind }) => kind === 'groupDm');
  const founders = chat?.founders ?? pickFounders(world, 3).map(({ name }) => name);
  const people = world.people.filter(({ name }) => founders.includes(name));
  const hasBlock = world.model.blocks.some((pair) => pair.every((name) => founders.includes(name)));
  const person = world.pick(people);
  if (!person || people.length < 3 || hasBlock) return false;
  const { client, e2ee } = await world.useDevice(person);
  const { id } = await client.openGroupDm(
    people.filter((each) => each !== person).map(({ userId }) => userId),
  );
  if (chat === undefined) {
    await e2ee.enable(id);
    chat = world.addChat({ id, kind: 'groupDm', name: undefined, founders, isEncrypted: true });
  }
  assert.equal(id, chat.id);
  for (const name of founders) if (!chat.members.has(name)) recordJoin(chat, name, true);
  await world.send(chat, await world.getActor(chat, person.name));
  return true;
}

function listOutsiders(member: string, chat: Chat, _: ChatState, world: World): Person[] {
  return world.people.filter(
    ({ name }) =>
      !chat.members.has(name) && !chat.banned.has(name) && !world.isBlocked(name, member),
  );
}

/** The owner stays, so that someone can always manage the group. */
const removable: Candidates = (chat, { closed, archived, roles }) =>
  closed || archived || !isGroup(chat)
    ? []
    : [...chat.members].filter((name) => roles.get(name) !== 'owner');
const adders: Candidates = (chat, state, world) =>
  (state.settings?.add === 'all' && isGroup(chat) ? senders : admins)(chat, state, world);
const ownedByBackend = (chat: Chat, { closed }: ChatState): Chat[] =>
  chat.kind === 'backend' && !closed ? [chat] : [];

function updateSettings(conversation: Conversation, change: ChatState['settings']): Promise<void> {
  return conversation.update({ settings: { ...conversation.info.get().settings, ...change } });
}

async function setBlocked(
  world: World,
  pair: readonly [string, string],
  isBlocked: boolean,
): Promise<void> {
  world.note(`${pair.join(' ')} ${isBlocked}`);
  const { client } = await world.useDevice(world.getPerson(pair[0]));
  await client.people.setContact(world.getPerson(pair[1]).userId, isBlocked ? 'blocked' : 'none');
  world.model.blocks = isBlocked ? [pair] : [];
}

async function setMuted(world: World, chat: Chat, name: string, isMuted: boolean): Promise<void> {
  world.note(`${name} in ${chat.label} ${isMuted}`);
  const path = `/mutes/parley:${world.getPerson(name).userId}`;
  const untilMs = Date.now() + world.server.offsetMs + 1000 * HOUR_MS;
  if (isMuted) await world.callBackend(chat, `PUT ${path}`, { untilMs });
  else await world.callBackend(chat, `DELETE ${path}`);
  chat.muted[isMuted ? 'add' : 'delete'](name);
}

/** Lets every member of every open conversation send. */
export async function liftRestrictions(world: World): Promise<void> {
  for (const pair of world.model.blocks) await setBlocked(world, pair, false);
  for (const chat of world.model.chats) {
    const state = await world.fetchState(chat);
    if (state.closed) continue;
    for (const name of chat.muted) await setMuted(world, chat, name, false);
    const [owner] = owners(chat, { ...state, archived: false }, world);
    if (owner === undefined || (!state.archived && state.settings?.send !== 'admins')) continue;
    const { conversation } = await world.getActor(chat, owner);
    if (state.archived) await conversation.update({ archived: false });
    await updateSettings(conversation, { send: 'all' });
  }
}

/** Devices keep a group encrypted although its backup was not. An admin's next message turns encryption on again. */
export async function resumeEncryption(world: World, chat: Chat): Promise<void> {
  const state = await world.fetchState(chat);
  const [owner = assert.fail('no owner')] = owners(chat, { ...state, archived: false }, world);
  const [device = assert.fail('no device')] = world.getPerson(owner).devices;
  if (!device.isOnline) await device.start();
  const actor = await world.getActor(chat, owner, device);
  if (state.archived) await actor.conversation.update({ archived: false });
  // This device may have been offline while the group was encrypted.
  if (!actor.conversation.info.get().encrypted) await device.e2ee.enable(chat.id);
  chat.isEncrypted = true;
  await world.send(chat, actor);
  assert.equal((await world.fetchState(chat)).encryption, 'mls');
}

export const CHAT_ACTIONS = {
  createGroup: async (world) => {
    if (world.model.chats.length >= CHATS_MAX) return false;
    await createGroup(
      world,
      world.pick(['encrypted', 'plaintext', 'backend'] as const) ?? 'encrypted',
    );
    return true;
  },
  openGroupDm,
  turnOnEncryption: byMember(
    (chat, state, world) => (chat.isEncrypted ? [] : admins(chat, state, world)),
    async ({ chat, device }) => {
      await device.e2ee.enable(chat.id);
      chat.isEncrypted = true;
    },
  ),
  rename: byMember(admins, async ({ world, chat, conversation }) => {
    chat.name = world.label('Group ');
    chat.nameHolders = new Set(chat.members);
    world.note(chat.name);
    await conversation.update({ name: chat.name });
  }),
  setHistory: byMember(admins, ({ conversation, state }) =>
    updateSettings(conversation, {
      history: state.settings?.history === 'all' ? 'from_join' : 'all',
    }),
  ),
  setPermissions: byMember(admins, ({ world, conversation, state }) => {
    const send = state.settings?.send === 'admins' ? 'all' : 'admins';
    world.note(`send: ${send}`);
    return updateSettings(conversation, { send, add: world.chance(0.5) ? 'all' : 'admins' });
  }),
  setTimer: byMember(
    (chat, state, world) => (isGroup(chat) ? admins : senders)(chat, state, world),
    ({ conversation, state }) =>
      conversation.update({ messageTimerMs: state.messageTimerMs ? 0 : HOUR_MS }),
  ),
  setRetention: inChat(
    (chat, { closed, keepMs }) => (closed || keepMs ? [] : [chat]),
    async (world, chat, _, state) => {
      const [owner] = owners(chat, state, world);
      world.note(chat.label);
      if (owner !== undefined && world.chance(0.5))
        await (await world.getActor(chat, owner)).conversation.update({ keepMs: HOUR_MS });
      else await world.server.admin.keepMessages({ conversationId: chat.id, keepMs: HOUR_MS });
      recordRetention(chat);
    },
  ),
  archiveGroup: byMember(
    (chat, state, world) => owners(chat, { ...state, archived: false }, world),
    async ({ world, conversation, state }) => {
      if (!state.archived) await conversation.update({ archived: true });
      // An archived group allows few other actions, so most archivings end at once.
      if (state.archived || world.chance(0.6)) await conversation.update({ archived: false });
      else world.note('stays archived');
    },
  ),
  close: inChat(
    // The first group stays open, so that the world has a conversation to continue in.
    (chat, state, world) => (chat === world.model.chats[0] ? [] : owners(chat, state, world)),
    async (world, chat, owner) => {
      const { conversation } = await world.getActor(chat, owner);
      if (world.chance(0.5)) await conversation.close();
      else await world.server.admin.closeGroup({ conversationId: chat.id });
    },
  ),
  closeAndReopen: inChat(ownedByBackend, async (world, chat) => {
    await world.callBackend(chat, 'POST /close', {});
    await world.callBackend(chat, 'POST /reopen', {});
  }),
  deleteConversation: inChat(ownedByBackend, async (world, chat) => {
    await world.callBackend(chat, 'DELETE');
    world.model.chats = world.model.chats.filter((each) => each !== chat);
  }),
  hold: inChat(
    (chat) => [chat],
    async ({ server: { admin } }, chat) => {
      await (chat.isHeld ? admin.removeHold({ of: chat.id }) : admin.addHold({ of: chat.id }));
      chat.isHeld = !chat.isHeld;
    },
  ),
  block: async (world) => {
    const [blocked] = world.model.blocks;
    const [first, second] = world.shuffle(world.people);
    assert.ok(first && second);
    await setBlocked(world, blocked ?? [first.name, second.name], blocked === undefined);
    return true;
  },

  addMember: byMemberOn(
    adders,
    listOutsiders,
    async ({ world, chat, state, conversation }, { name, userId }) => {
      world.note(name);
      await conversation.members.add([userId]);
      world.subject = name;
      recordJoin(chat, name, state.settings?.history === 'all');
    },
  ),
  joinByLink: byMemberOn(
    adders,
    listOutsiders,
    async ({ world, chat, state, conversation }, person) => {
      const { link } = await conversation.invites.create(
        chat.removed.has(person.name) ? { for: person.userId } : {},
      );
      const device = await world.useDevice(person);
      world.note(device.name);
      await device.client.join(link);
      world.subject = person.name;
      recordJoin(chat, person.name, state.settings?.history === 'all');
    },
  ),
  removeMember: byMemberOn(
    owners,
    (_, chat, state, world) => removable(chat, state, world),
    async ({ world, chat, conversation }, name) => {
      world.note(name);
      await conversation.members.remove(world.getPerson(name).userId);
      recordRemoval(chat, name);
    },
  ),
  leave: byMember(
    (chat, state, world) =>
      chat.kind === 'groupDm' && chat.members.size > 2
        ? [...chat.members]
        : removable(chat, state, world),
    async ({ chat, person, conversation }) => {
      await conversation.members.leave();
      recordLeave(chat, person.name);
    },
  ),
  setRole: byMemberOn(
    owners,
    (_, chat, state, world) => removable(chat, state, world),
    async ({ world, chat, state, conversation }, name) => {
      const { userId } = world.getPerson(name);
      const role = state.roles.get(name) === 'admin' ? 'member' : 'admin';
      world.note(name);
      if (!chat.muted.has(name) && world.chance(0.3)) await conversation.members.handOver(userId);
      else if (world.chance(0.5)) await conversation.members.setRole(userId, role);
      else await world.server.admin.setGroupRole({ conversationId: chat.id, userId, role });
    },
  ),
  moderateMember: inChat(removable, async (world, chat, name) => {
    const { userId } = world.getPerson(name);
    world.note(`${name} in ${chat.label}`);
    if (world.chance(0.5))
      await world.callBackend(chat, 'POST /members:remove', { users: [`parley:${userId}`] });
    else await world.server.admin.removeGroupMember({ conversationId: chat.id, userId });
    recordRemoval(chat, name);
  }),
  ban: inChat(
    (chat, state, world) =>
      chat.banned.size > 0 && !state.closed ? [...chat.banned] : removable(chat, state, world),
    async (world, chat, name) => {
      const path = `/bans/parley:${world.getPerson(name).userId}`;
      world.note(`${name} in ${chat.label} ${!chat.banned.has(name)}`);
      if (chat.banned.delete(name)) return world.callBackend(chat, `DELETE ${path}`);
      chat.banned.add(name);
      recordRemoval(chat, name);
      return world.callBackend(chat, `PUT ${path}`, {});
    },
  ),
  muteMember: inChat(
    (chat, state, world) =>
      chat.muted.size > 0 && !state.closed ? [...chat.muted] : removable(chat, state, world),
    (world, chat, name) => setMuted(world, chat, name, !chat.muted.has(name)),
  ),
} satisfies Partial<Record<ActionName, Action>>;
