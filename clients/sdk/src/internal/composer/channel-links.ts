/** Turns `#name` in an outgoing message into a link to the channel. */
import type { Client } from '../../client-interface.ts';
import type { Text } from '../../protocol/contract.ts';
import type { ParsedMarkup } from '../../markup.ts';

const known = new WeakMap<Client, Map<string, string>>();

/** Returns the IDs of the channels that this client's composers have seen, by lowercase `#name`. */
export function getKnownChannels(client: Client): Map<string, string> {
  const channels = known.get(client) ?? new Map<string, string>();
  known.set(client, channels);
  return channels;
}

/** Prefers the longest name. The links of an `edited` message are kept, even if their channels have been renamed. */
export function linkChannels(
  { body, entities }: ParsedMarkup,
  channels: ReadonlyMap<string, string>,
  edited?: Text,
): ParsedMarkup {
  const names = new Map(channels);
  for (const { conversationId, offset = 0, length = 0 } of edited?.entities ?? [])
    if (edited && conversationId)
      names.set(edited.body.slice(offset, offset + length).toLowerCase(), conversationId);
  const linked = [...entities];
  for (const { index: start } of body.matchAll(/(?<![^\s(])#/g))
    for (let end = Math.min(body.length, start + 201); end > start; end--) {
      const conversationId = names.get(body.slice(start, end).toLowerCase());
      if (!conversationId || /^[_-]?[\p{L}\p{M}\p{N}]/u.test(body.slice(end))) continue;
      const isTaken = linked.some(
        ({ type, offset = 0, length = 0 }) =>
          /^(code|pre|link|channel|mention)/.test(type) && offset < end && start < offset + length,
      );
      if (!isTaken)
        linked.push({ type: 'channel', offset: start, length: end - start, conversationId });
    }
  return { body, entities: linked };
}
