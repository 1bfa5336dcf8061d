/** Sends a hidden command to its bot, instead of posting it. */
import { parseCommand } from '../../../../../core/portable/messages/bot-command.ts';
import type { Client } from '../../client-interface.ts';
import type { Conversation, Draft } from '../../conversation-interface.ts';
import { clientPermissions } from '../../app-login/permissions.ts';
import { searchMembers } from '../../workspace/member-search.ts';
import { getKnownMembers } from '../people/known-members.ts';
import { type CommandMatch, listBotCommands, listCommands, matchCommand } from './bot-commands.ts';

/** A hidden command stays in the composer until its bot has it, where the user could send it again. */
const draftsInFlight = new WeakSet<Draft>();

export function findHiddenCommand(
  client: Client,
  conversation: Conversation,
  { text, editOf }: Draft,
): CommandMatch | undefined {
  if (editOf !== undefined || parseCommand(text) === undefined) return undefined;
  const match = matchCommand(text, listCommands(client, conversation));
  return match?.command.hidden === true ? match : undefined;
}

/** Like `findHiddenCommand`, but queries the server if the command could belong to a bot that has not loaded yet. */
export async function fetchHiddenCommand(
  client: Client,
  conversation: Conversation,
  draft: Draft,
): Promise<CommandMatch | undefined> {
  const known = findHiddenCommand(client, conversation, draft);
  const { memberCount, onServer } = conversation.info.get();
  if (known !== undefined || parseCommand(draft.text) === undefined) return known;
  if (!onServer || clientPermissions(client).get().confined) return undefined;
  if (getKnownMembers(client, conversation).length >= memberCount) return undefined;
  const query = { conversationId: conversation.id, botsOnly: true, pageSize: 100 };
  const { members } = await searchMembers(client, query);
  const match = matchCommand(draft.text, listBotCommands(members.map(({ user }) => user)));
  return match?.command.hidden === true ? match : undefined;
}

/** Clears the draft once the bot has the command, unless the user has typed anything in the meantime. */
export async function runHiddenCommand(
  conversation: Conversation,
  draft: Draft,
  { bot, text }: CommandMatch,
): Promise<void> {
  if (draftsInFlight.has(draft)) return;
  draftsInFlight.add(draft);
  await conversation.bots.run(bot.userId, text.trim()).finally(() => draftsInFlight.delete(draft));
  if (conversation.draft.get() === draft) conversation.draft.set({ text: '' });
}
