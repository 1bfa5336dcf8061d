/** The reads that non-members may perform on channels. Access depends on the conversation's state, never on the index. */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import { ROW_FLAG, RowView } from '../../core/commands/row.ts';
import type { Plain } from '../../proto/codec.ts';
import type * as link from '../../proto/gen/parley/broker/v1/channel_link_pb.ts';
import type * as api from '../../proto/gen/parley/client/v1/channels_pb.ts';
import { getRetentionMs } from '../../core/rules/retention.ts';
import type { ConversationView } from '../conversation/contract.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { unknownConversationError, type ReadableConversation } from './access.ts';
import { isVisible, PAGE_BYTES_MAX, readMessagesBefore, readRowsAfter } from './message-reads.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { renderMessage } from './render.ts';
import { quarantinedError } from '../../core/quarantine-error.ts';
import { getApplication } from '../../core/rules/application.ts';

const PREVIEW_MESSAGES_MAX = 50;
/** The number of rows that a preview scans in each direction. */
const PREVIEW_SCAN_MAX = 2000;
/** Matches no member. A negative slot would mean the server itself, which may see device IDs. */
const VISITOR_SLOT: number = 2 ** 31 - 1;

export const CHANNEL_READS = {
  'Link.Channels': searchChannels,
  'Link.Channel': readChannel,
  'Channels.Preview': previewChannel,
} satisfies Partial<Reads>;

async function searchChannels(
  { reads }: ReadContext,
  request: Plain<link.ChannelsQuery>,
): Promise<ReadResult<link.ChannelsAnswer>> {
  const index = await reads.readIndex(request.shard);
  return { response: { matches: await reads.searchChannels(request) }, index };
}

async function readChannel(
  context: ReadContext,
  { conversationId }: Plain<link.ChannelQuery>,
): Promise<ReadResult<link.ChannelAnswer>> {
  const at = await openChannel(context, conversationId);
  if (at === undefined || context.reads.isQuarantined(at.raw)) return { response: {}, index: 0 };
  return { response: { channel: renderChannel(at.view, context.caller.user) }, index: at.index };
}

async function previewChannel(
  context: ReadContext,
  { conversationId, around }: Plain<api.PreviewChannelRequest>,
): Promise<ReadResult<api.PreviewChannelResponse>> {
  const { reads, caller } = context;
  const at = await openChannel(context, conversationId);
  if (at === undefined) throw unknownConversationError();
  if (reads.isQuarantined(at.raw)) throw quarantinedError('conversation');
  if (isBannedFrom(at.view, caller.user))
    throw new ParleyError(
      'NOT_A_MEMBER',
      'you are banned from this channel: a moderator must lift the ban first',
    );
  const channel = renderChannel(at.view, caller.user);
  const middle = around === 0 ? at.head : Math.min(around, at.head);
  const bytesMax = PAGE_BYTES_MAX / 2;
  const scanned = {
    ...at,
    first: Math.max(at.first, middle - PREVIEW_SCAN_MAX),
    head: Math.min(at.head, middle + PREVIEW_SCAN_MAX),
  };
  const isWanted = (row: CurrentRow): boolean =>
    isVisible(at, row) &&
    (row.sequence === around || !new RowView(row.row).has(ROW_FLAG.threadOnly));
  const newer = await readRowsAfter(reads, scanned, middle + 1, {
    limit: PREVIEW_MESSAGES_MAX / 2,
    bytesMax,
    isWanted,
  });
  const limit = PREVIEW_MESSAGES_MAX - newer.rows.length;
  const older = await readMessagesBefore(reads, scanned, middle, { limit, bytesMax, isWanted });
  const messages = [...older.rows, ...newer.rows].map((row) => renderMessage(at, row));
  return { response: { channel, messages }, index: at.index };
}

export function isChannelFor(view: ConversationView, user: Uint8Array): boolean {
  return view.properties.channel && !view.closed && view.applicationId === getApplication(user);
}

export function isBannedFrom(view: ConversationView, user: Uint8Array): boolean {
  return view.listRestrictions().some((one) => one.isBanned && sameBytes(one.user, user));
}

async function openChannel(
  { reads, caller }: ReadContext,
  conversationId: string,
): Promise<ReadableConversation | undefined> {
  const raw = parseId('cnv', conversationId, 'conversationId');
  const index = await reads.readIndex(reads.getShard(raw));
  const view = await reads.loadConversation(raw);
  if (view === undefined || !isChannelFor(view, caller.user)) return undefined;
  return {
    raw,
    slot: VISITOR_SLOT,
    view,
    head: view.head,
    first: view.firstKept,
    hidden: new Set(),
    keptMs: getRetentionMs(view.keeping, reads.historyMs),
    index,
  };
}

function renderChannel(view: ConversationView, user: Uint8Array): Plain<api.Channel> {
  const { topic, archived, isDefault } = view.properties;
  return {
    conversationId: encodeId('cnv', view.conversation),
    name: view.name,
    topic,
    description: view.description,
    memberCount: view.memberCount,
    joined: view.getMembership(user) === 'member',
    archived,
    isDefault,
    announcementOnly: view.settings.sendAdminsOnly,
  };
}
