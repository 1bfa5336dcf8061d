/**
 * A searchable index of a shard's channels. Every replica updates it as entries are applied and flushes it with the
 * shard's state, so it is part of backups and state transfers. A stored value is a flag byte, the name and the topic.
 */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { encodeId, getSlot, parseId } from '../../../core/ids.ts';
import { foldText, respellWords } from '../../../core/portable/search/name-search.ts';
import type { Plain } from '../../../proto/codec.ts';
import type {
  ChannelMatch,
  ChannelsQuery,
} from '../../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type { StateStore } from '../../../storage-engine/contract.ts';
import { keyAfter, readDueKey } from '../../../storage-engine/keys.ts';
import type { ConversationView } from '../../conversation/contract.ts';
import { getChannelRange, toChannelEntry, type ExpiryIndex } from '../trims/expiry-index.ts';
import { toChannelNameKey } from '../../../core/rules/channel-rules.ts';

/** The name and topic are normalized for case and accents. */
interface Listing {
  readonly conversationId: string;
  readonly slot: number;
  readonly flags: number;
  readonly name: string;
  readonly nameKey: string;
  readonly topic: string;
  readonly sortKey: string;
}

const FLAG = { archived: 1, isDefault: 2 } as const;
const LOAD_BATCH = 1000;

export class ChannelIndex {
  readonly #shard: number;
  readonly #stored: ExpiryIndex;
  /** A former channel maps to undefined, so that loading cannot bring back its outdated stored value. */
  readonly #listings = new Map<string, Listing | undefined>();
  #sorted: readonly Listing[] | undefined;
  #loading: Promise<void> | undefined;

  constructor(shard: number, stored: ExpiryIndex) {
    this.#shard = shard;
    this.#stored = stored;
  }

  update(view: ConversationView): void {
    const { channel, archived, isDefault, topic } = view.properties;
    const flags = (archived ? FLAG.archived : 0) | (isDefault ? FLAG.isDefault : 0);
    const value = new ByteWriter(128).u8(flags).text(view.name).text(topic).finish();
    const isListed = channel && !view.closed;
    const id = encodeId('cnv', view.conversation);
    this.#stored.set(toChannelEntry(view.conversation.slice()), isListed, value);
    this.#listings.set(id, isListed ? decodeListing(id, value) : undefined);
    this.#sorted = undefined;
  }

  /** The first search loads the stored index into memory. Channels that a split has moved stay there, and are skipped. */
  async search(
    state: Pick<StateStore, 'range'>,
    request: Plain<ChannelsQuery>,
    shards: number,
  ): Promise<Plain<ChannelMatch>[]> {
    await (this.#loading ??= this.#load(state).catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    }));
    this.#sorted ??= [...this.#listings.values()]
      .filter((listing) => listing !== undefined)
      .sort((a, b) => (a.sortKey < b.sortKey ? -1 : 1));
    const query = foldName(request.query);
    const spellings = respellWords(query);
    const wantedKey = toChannelNameKey(request.query);
    const found = this.#sorted.filter(
      ({ slot, flags, name, nameKey, topic }) =>
        slot % shards === this.#shard &&
        (request.includeArchived || (flags & FLAG.archived) === 0) &&
        (!request.defaultsOnly || (flags & FLAG.isDefault) !== 0) &&
        (request.exact
          ? nameKey === wantedKey
          : spellings.some((words) =>
              words.every((word) => name.includes(word) || topic.includes(word)),
            )),
    );
    const matches: Plain<ChannelMatch>[] = [];
    for (const isPrefix of [true, false])
      for (const { conversationId, name, sortKey } of found) {
        if (matches.length >= request.limit) return matches;
        if (name.startsWith(query) !== isPrefix) continue;
        const position = `${isPrefix ? 0 : 1}${sortKey}`;
        if (position > request.after) matches.push({ conversationId, position });
      }
    return matches;
  }

  async #load(state: Pick<StateStore, 'range'>): Promise<void> {
    const range = getChannelRange(this.#shard);
    for (let { gte } = range; ;) {
      const entries = await state.range({ gte, lt: range.lt, limit: LOAD_BATCH });
      for (const { key, value } of entries) {
        const id = encodeId('cnv', readDueKey(key).conversation);
        if (!this.#listings.has(id)) this.#listings.set(id, decodeListing(id, value));
      }
      const last = entries[LOAD_BATCH - 1];
      if (last === undefined) return;
      gte = keyAfter(last.key);
    }
  }
}

function decodeListing(conversationId: string, value: Uint8Array): Listing {
  const input = new ByteReader(value, 0);
  const [flags, written, topic] = [input.u8(), input.text(), foldText(input.text())];
  const [name, nameKey] = [foldName(written), toChannelNameKey(written)];
  const slot = getSlot(parseId('cnv', conversationId, 'conversationId'));
  return {
    conversationId,
    slot,
    flags,
    name,
    nameKey,
    topic,
    sortKey: `${name}\t${conversationId}`,
  };
}

function foldName(name: string): string {
  return foldText(name)
    .replaceAll(/\s+/g, ' ')
    .replace(/^[# ]+/, '')
    .trimEnd();
}
