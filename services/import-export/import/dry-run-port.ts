/**
 * A fake server for `parley import --dry-run`. It applies the same validation and limits as the real server, but does
 * not store anything. It reads what earlier imports stored from the real server, if one is running.
 */
import { parseVote } from '../../../core/portable/messages/poll-votes.ts';
import { PINS_MAX } from '../../../core/portable/limits.ts';
import { REACTION_KINDS_MAX } from '../../../broker/conversation/reactions.ts';
import { hex } from '../../../core/bytes.ts';
import { canonicalEmoji } from '../../../core/portable/text/emoji-forms.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { FEATURES } from '../../../api/methods/features.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import * as admin from '../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import { ListImportedRowsResponseSchema } from '../../../proto/gen/parley/admin/v1/import_rows_pb.ts';
import type { ImportPort } from './import-port.ts';
import { deriveUsername } from '../../accounts/identity/users/imported-users.ts';
import { isAllowed, parseMimeType } from '../../media/media-types.ts';
import { checkGroupSettings } from './store/imported-groups.ts';
import { deriveConversationId, prepareRow } from './store/imported-row.ts';
import type { ParsedHistory } from './read-history.ts';

export interface ImportLimits {
  readonly groupMembersMax: number;
  readonly channelMembersMax?: number;
  readonly mediaFileBytesMax: number;
  readonly mediaUserBytesMax: number;
  readonly mediaTypes: readonly string[];
  readonly historyMs: number;
}

interface RunningServer extends Pick<ParsedHistory, 'existingUserIds'> {
  readonly admin: Pick<ImportPort, 'listImportedRows' | 'importItems'>;
  /** The console omits this test, because it lets the admin resolve these conflicts. */
  readonly isNameTaken?: (key: string, name: string) => Promise<boolean>;
}

interface Batch {
  readonly emojiByMessage: Map<string, Set<string>>;
  readonly rejected: Set<string>;
  readonly polls: Set<string>;
}

const SEND_CONTEXT: Parameters<typeof prepareRow>[3] = {
  encodeContent: (content) => getCodec(ContentSchema).encode(content),
  hashPayload: (clientMessageId) => clientMessageId,
  newUuid: () => newRawId(1),
  features: FEATURES,
};

/** Made-up sequences start here, so that they differ from those of stored messages. */
const UNUSED_SEQUENCE = 2 ** 39;

export class DryRunPort implements ImportPort {
  readonly isDryRun = true;
  readonly #limits: ImportLimits;
  readonly #server: RunningServer | undefined;
  #lastSequence = UNUSED_SEQUENCE;
  /** File storage usage in bytes, by user ID. */
  readonly #usedBytes = new Map<string, number>();
  readonly #files = new Set<string>();
  /** Pin counts by conversation ID. */
  readonly #pins = new Map<string, number>();
  /** Member counts by conversation ID. */
  readonly #channels = new Set<string>();
  readonly #members = new Map<string, number>();
  /** The latest messages of each conversation, because a later call can add reactions to them. */
  readonly #batches = new Map<string, Batch>();

  constructor(limits: ImportLimits, server?: RunningServer) {
    this.#server = server;
    this.#limits = limits;
  }

  readonly importPeople: ImportPort['importPeople'] = async ({ people: users = [] }) => ({
    accounts: Array.from(users, (user) => ({
      userId:
        this.#server?.existingUserIds.get(user instanceof Uint8Array ? '' : (user.key ?? '')) ??
        encodeId('usr', newRawId(1)),
      username: deriveUsername(user instanceof Uint8Array ? '' : (user.username ?? '')),
      made: false,
      needsPhoto: true,
    })),
    taken: [],
  });

  readonly importConversation: ImportPort['importConversation'] = async (fields) => {
    const codec = getCodec(admin.ImportConversationRequestSchema);
    const request = codec.decode(codec.encode(fields));
    checkGroupSettings(request);
    const conversationId = encodeId('cnv', deriveConversationId(request));
    if (request.channel) this.#channels.add(conversationId);
    if (request.kind !== 'direct') this.#countMembers(conversationId, request.members.length);
    const needsName = request.channel && !request.archived && request.conversationId === '';
    const duplicateName =
      needsName && (await this.#server?.isNameTaken?.(request.key, request.name)) === true;
    return { conversationId, duplicateName };
  };

  readonly listImportedRows: ImportPort['listImportedRows'] = async (request) => {
    const response =
      (await this.#server?.admin.listImportedRows(request)) ??
      getCodec(ListImportedRowsResponseSchema).fromJson({});
    if (response.pinCount > 0) this.#pins.set(request.conversationId ?? '', response.pinCount);
    return response;
  };

  readonly importRows: ImportPort['importRows'] = async (fields) => {
    const codec = getCodec(admin.ImportRowsRequestSchema);
    const request = codec.decode(codec.encode(fields));
    this.#countMembers(request.conversationId, request.joined.length);
    const continues = request.rows[0]?.body?.reaction !== undefined;
    const earlier = continues ? this.#batches.get(request.conversationId) : undefined;
    const batch: Batch = earlier ?? {
      emojiByMessage: new Map(),
      rejected: new Set(),
      polls: new Set(),
    };
    this.#batches.set(request.conversationId, batch);
    const { rejected, polls } = batch;
    const refused = request.rows.flatMap((row, at) => {
      if (row.deleted) return [];
      try {
        const hasTarget =
          row.targetSequence > 0 || (row.target.length > 0 && !rejected.has(hex(row.target)));
        prepareRow(request, row, hasTarget ? 1 : undefined, SEND_CONTEXT);
        if (row.body?.pin !== undefined) this.#countPin(request.conversationId, row.body.pin.op);
        if (row.body?.message?.poll !== undefined) polls.add(hex(row.clientMessageId));
        countReaction(row, batch);
        return [];
      } catch (thrown) {
        rejected.add(hex(row.clientMessageId));
        const { reason, message } = toParleyError(thrown);
        return [{ row: at, reason, message }];
      }
    });
    const rowSequences = request.rows.map(({ clientMessageId }) =>
      rejected.size > 0 && rejected.has(hex(clientMessageId)) ? 0 : ++this.#lastSequence,
    );
    return { refused, rowSequences };
  };

  readonly importItems: ImportPort['importItems'] = async (request) =>
    (await this.#server?.admin.importItems({ ...request, dryRun: true })) ?? {
      refused: [],
      userGroupIds: [],
      differing: [],
      knownFacts: [],
      withheld: [],
    };

  readonly importFile: ImportPort['importFile'] = async (request) => {
    const { ownerUserId = '', requestId = '', mimeType = '', sizeBytes = 0 } = request;
    const { mediaTypes, mediaFileBytesMax, mediaUserBytesMax } = this.#limits;
    if (!isAllowed(parseMimeType(mimeType), mediaTypes))
      throw new ParleyError('MEDIA_TYPE', 'the file type is not allowed');
    if (sizeBytes > mediaFileBytesMax)
      throw new ParleyError('PAYLOAD_TOO_LARGE', 'the file is too large');
    const addedBytes = this.#files.has(requestId) ? 0 : sizeBytes;
    const usedBytes = (this.#usedBytes.get(ownerUserId) ?? 0) + addedBytes;
    if (usedBytes > mediaUserBytesMax)
      throw new ParleyError('QUOTA_EXCEEDED', 'the storage quota is exceeded');
    this.#usedBytes.set(ownerUserId, usedBytes);
    this.#files.add(requestId);
    return { mediaId: encodeId('med', newRawId(1)), partBytes: 0, missing: [] };
  };

  readonly endImport: ImportPort['endImport'] = async ({ conversationId = '' }) => {
    this.#batches.delete(conversationId);
    return {};
  };

  #countMembers(conversationId: string, added: number): void {
    const count = (this.#members.get(conversationId) ?? 0) + added;
    const { groupMembersMax, channelMembersMax = groupMembersMax } = this.#limits;
    if (count > (this.#channels.has(conversationId) ? channelMembersMax : groupMembersMax))
      throw new ParleyError('GROUP_FULL', 'too many members');
    this.#members.set(conversationId, count);
  }

  #countPin(conversationId: string, op: string): void {
    const count = this.#pins.get(conversationId) ?? 0;
    if (op === 'remove') return void this.#pins.set(conversationId, count - 1);
    if (count >= PINS_MAX) throw new ParleyError('QUOTA_EXCEEDED', 'too many pins');
    this.#pins.set(conversationId, count + 1);
  }
}

function countReaction(
  { body, target, targetSequence }: Plain<admin.ImportedRow>,
  { emojiByMessage, polls }: Batch,
): void {
  // The merge has already applied the limit to a stored message.
  if (body?.reaction === undefined || targetSequence > 0) return;
  if (polls.has(hex(target)) && parseVote(body.reaction.emoji) > 0) return;
  const emoji = emojiByMessage.get(hex(target)) ?? new Set();
  const added = canonicalEmoji(body.reaction.emoji);
  if (!emoji.has(added) && emoji.size >= REACTION_KINDS_MAX)
    throw new ParleyError('QUOTA_EXCEEDED', 'too many different reactions');
  emojiByMessage.set(hex(target), emoji.add(added));
}
