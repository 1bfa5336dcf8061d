/** Finds and deletes the channels and groups that a spammer created. The preview and the deletion use the same rule. */
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { encodeUuid, parseId, type UserId } from '../../../core/ids.ts';
import { isDelayedByQuarantine } from '../../../core/quarantine-error.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { CreatedGroup } from '../../../proto/gen/parley/admin/v1/privacy_pb.ts';
import type { GroupDeletion, RemovalPreview } from './contract.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

interface CreatedGroupsDependencies {
  readonly broker: Pick<BrokerClient, 'listConversations' | 'journal' | 'isDefaultChannel'>;
  readonly deletion: GroupDeletion;
}

const LISTED_MAX = 200;
const QUERIES_AT_ONCE = 32;
const NEWEST = { through: 2 ** 40 - 2, changesThrough: 2 ** 40 - 1 };

export class CreatedGroups {
  readonly #deps: CreatedGroupsDependencies;

  constructor(deps: CreatedGroupsDependencies) {
    this.#deps = deps;
  }

  async preview(userId: UserId): Promise<RemovalPreview> {
    const listed = await this.#deps.broker.listConversations(parseId('usr', userId, 'user'));
    const keys = [...new Map(listed.map((key) => [encodeUuid(key), key])).values()];
    const groups: Plain<CreatedGroup>[] = [];
    const counts = { otherCount: 0, uncheckedCount: 0 };
    const check = async (key: Uint8Array): Promise<void> => {
      try {
        const found = await this.#classify(userId, key);
        if (found === 'kept') counts.otherCount += 1;
        else if (found !== 'gone') groups.push(found);
      } catch (error) {
        if (!isDelayedByQuarantine(error)) throw error;
        counts.uncheckedCount += 1;
      }
    };
    for (const chunk of splitIntoChunks(keys, QUERIES_AT_ONCE)) await Promise.all(chunk.map(check));
    groups.sort((a, b) => b.members - a.members || a.name.localeCompare(b.name));
    return { groups: groups.slice(0, LISTED_MAX), groupCount: groups.length, ...counts };
  }

  /** Returns false if the conversation stays or is already deleted. */
  async deleteIfCreated(userId: UserId, key: Uint8Array): Promise<boolean> {
    if (typeof (await this.#classify(userId, key)) === 'string') return false;
    await this.#deps.deletion.delete(key);
    return true;
  }

  /** The creator never changes, so the user's current role and membership do not matter. */
  async #classify(userId: UserId, key: Uint8Array): Promise<Plain<CreatedGroup> | 'kept' | 'gone'> {
    const { broker, deletion } = this.#deps;
    const state = await broker.journal.readState(key, NEWEST);
    if (state?.conversation === undefined) return 'gone';
    const { conversation, held } = state;
    const { conversationId, name, kind, groupDm, creatorUserId, channel, closed } = conversation;
    if (kind !== 'group' || groupDm || creatorUserId !== userId) return 'kept';
    if (closed && (await deletion.isDeleted(key))) return 'gone';
    // An admin has adopted a default channel for the whole workspace.
    if (channel && !closed && (await broker.isDefaultChannel(key))) return 'kept';
    const { memberCount: members, messageCount: messages } = conversation;
    return { conversationId, name, channel, members, messages, held };
  }
}
