/** Implements Link.Scan, which reads the messages that a search matches against its query. */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ScanAnswer,
  ScannedMessage,
  ScanQuery,
} from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { openReadable, type ReadableConversation } from './access.ts';
import { CHANNEL_READS } from './channel-reads.ts';
import { encodeScanAnswer } from './message-writer.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { isErased, renderMessage } from './render.ts';

interface SearchableConversation extends Omit<ReadableConversation, 'slot' | 'view'> {
  /** Set if the caller is not a member. */
  readonly channelName?: string;
}

/** An indexed part has at most this many rows. */
const MESSAGES_MAX = 64;
const UNREADABLE: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);

/** Like `openReadable`, but `mayPreview` also admits the callers that `Channels.Preview` admits. */
export async function openSearchable(
  context: ReadContext,
  raw: Uint8Array,
  mayPreview: boolean,
): Promise<SearchableConversation | undefined> {
  const { reads, caller } = context;
  const conversationId = encodeId('cnv', raw);
  if (mayPreview) {
    const { response, index } = await CHANNEL_READS['Link.Channel'](context, { conversationId });
    const isChannel = 'channel' in response && response.channel !== undefined;
    const view = isChannel ? await reads.loadConversation(raw) : undefined;
    if (
      view?.properties.channel === true &&
      view.getMembership(caller.user) !== 'member' &&
      !view
        .listRestrictions()
        .some(({ user, isBanned }) => isBanned && sameBytes(user, caller.user))
    ) {
      const { head, firstKept: first, name: channelName } = view;
      return { raw, head, first, hidden: new Set(), index, channelName };
    }
  }
  return openReadable(context, conversationId);
}

export async function scanMessages(
  context: ReadContext,
  request: Plain<ScanQuery>,
): Promise<ReadResult<ScanAnswer>> {
  const at = await openSearchable(context, request.conversation, request.mayPreview).catch(
    (error: unknown) => {
      if (isQuarantinedError(error)) return undefined;
      if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return undefined;
      throw error;
    },
  );
  if (at === undefined) return { response: { denied: true }, index: 0 };
  const { raw, index, channelName = '' } = at;
  const first = Math.max(request.first, at.first, 1);
  const messages: Plain<ScannedMessage>[] = [];
  const respond = (restLast: number, restTimeMs: number): ReadResult<ScanAnswer> => ({
    response: () => encodeScanAnswer({ messages, channelName, restLast, restTimeMs }),
    index,
  });
  let bytes = 0;
  for (let through = Math.min(request.last, at.head); through >= first; through -= MESSAGES_MAX) {
    const range = { from: first, through, limit: MESSAGES_MAX, newest: true };
    const rows = await context.reads.readRows(raw, range);
    const found = rows
      .map((row) => toScanned(at, row, request))
      .filter((message) => message !== undefined)
      .reverse();
    for (const [i, message] of found.entries()) {
      bytes += message.content.length;
      if (bytes > request.bytesMax || messages.length === MESSAGES_MAX) {
        // Timestamps can decrease after a clock correction.
        const restTimeMs = Math.max(...found.slice(i).map(({ timeMs }) => timeMs));
        return respond(message.sequence, restTimeMs);
      }
      messages.push(message);
    }
  }
  return respond(0, 0);
}

function toScanned(
  { raw, hidden }: SearchableConversation,
  current: CurrentRow,
  { beforeTimeMs, beforeSequence }: Plain<ScanQuery>,
): Plain<ScannedMessage> | undefined {
  const row = new RowView(current.row);
  const { sequence, timeMs } = row;
  if (timeMs > beforeTimeMs || (timeMs === beforeTimeMs && sequence >= beforeSequence))
    return undefined;
  if (row.bodyKind !== BODY_KIND.message || hidden.has(sequence) || isErased(current))
    return undefined;
  const content =
    current.overlay.length === 0 ? row.body : renderMessage({ raw, slot: -1 }, current).content;
  invariant(content instanceof Uint8Array, 'scan.content-is-encoded');
  return { sequence, timeMs, sender: row.sender, content };
}
