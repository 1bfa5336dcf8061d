import type { Client, Conversation, Text } from '@parley/sdk';
import { parseDraft as parseWithEmoji } from '@parley/sdk/internal';
import { findLoadedEmoji } from '../emoji/lazy-emoji.tsx';

/** Converts typed markup, including emoji names, to the text of a message. */
export function parseDraft(
  markup: string,
  client: Client,
  conversation: Conversation,
  previous?: Text,
): Text {
  return parseWithEmoji(markup, client, conversation, { previous, findEmoji: findLoadedEmoji });
}
