/** The shape of an action, and the ways to choose its conversation and its actor. */
import type { Chat } from './chat-model.ts';
import type { Actor, ChatState, World } from './world.ts';

/** Resolves with false if nothing in the world allows the action at the moment. */
export type Action = (world: World) => Promise<boolean>;

export interface Scene extends Actor {
  readonly world: World;
  readonly chat: Chat;
  readonly state: ChatState;
}

/** Lists the members who can take an action. */
export type Candidates = (chat: Chat, state: ChatState, world: World) => readonly string[];

export const anyMember: Candidates = (chat) => [...chat.members];
export const senders: Candidates = (chat, state, world) => world.listSenders(chat, state);
export const admins: Candidates = (chat, { closed, archived, roles }) =>
  closed || archived || !isGroup(chat)
    ? []
    : [...chat.members].filter((name) => roles.get(name) !== 'member' && !chat.muted.has(name));
export const owners: Candidates = (chat, state, world) =>
  admins(chat, state, world).filter((name) => state.roles.get(name) === 'owner');

export function isGroup({ kind }: Chat): boolean {
  return kind === 'group' || kind === 'backend';
}

/** Creates an action that runs in a random conversation in which `choose` finds something to act on. */
export function inChat<T>(
  choose: (chat: Chat, state: ChatState, world: World) => readonly T[],
  run: (world: World, chat: Chat, choice: T, state: ChatState) => Promise<unknown>,
): Action {
  return async (world) => {
    for (const chat of world.shuffle(world.model.chats)) {
      const state = await world.fetchState(chat);
      const choice = world.pick(choose(chat, state, world));
      if (choice === undefined) continue;
      await run(world, chat, choice, state);
      return true;
    }
    return false;
  };
}

/** Creates an action that a member takes on a device. */
export function byMember(
  candidates: Candidates,
  run: (scene: Scene) => Promise<unknown> | void,
): Action {
  return inChat(candidates, async (world, chat, name, state) =>
    run({ ...(await world.getActor(chat, name)), world, chat, state }),
  );
}

/** Creates an action that a member takes on something in the conversation, such as a message or another member. */
export function byMemberOn<T>(
  candidates: Candidates,
  listTargets: (name: string, chat: Chat, state: ChatState, world: World) => readonly T[],
  run: (scene: Scene, target: T) => Promise<unknown>,
): Action {
  return inChat(
    (chat, state, world) =>
      candidates(chat, state, world).flatMap((name) =>
        listTargets(name, chat, state, world).map((target) => ({ name, target })),
      ),
    async (world, chat, { name, target }, state) =>
      run({ ...(await world.getActor(chat, name)), world, chat, state }, target),
  );
}
