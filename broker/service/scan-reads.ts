/** Implements Link.Scan and Link.Scans, which read the messages that a search matches against its query. */
import { compareBytes, sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import { isQuarantinedError } from '../../core/quarantine-error.ts';
import { BODY_KIND, RowView } from '../../core/commands/row.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ScanAnswer,
  ScannedMessage,
  ScanQuery,
  ScansQuery,
} from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { toExtent, type Extent } from '../runtime/rows/block-reads.ts';
import { toReadable, type LoadedConversation, type ReadableConversation } from './access.ts';
import { isBannedFrom, isChannelFor } from './channel-reads.ts';
import { PAGE_BYTES_MAX } from './message-reads.ts';
import { encodeScanAnswers } from './message-writer.ts';
import type { ReadContext, Reads } from './read-context.ts';
import { isErased, renderMessage } from './render.ts';
import { planScan, type ScanPlan } from './scan-plan.ts';

interface SearchableConversation extends Omit<ReadableConversation, 'slot' | 'view'> {
  /** Set if the caller is not a member. */
  readonly channelName?: string;
}

interface OpenScan {
  readonly request: Plain<ScanQuery>;
  readonly at: SearchableConversation;
  readonly extent: Extent;
  readonly plan: ScanPlan;
}

type Answer = Plain<ScanAnswer>;

/** The rows between two parts, such as reactions, cost less than another seek. */
const RUN_GAP_ROWS_MAX = 32;
const RUN_ROWS_MAX = 512;
const UNREADABLE: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);
const NOTHING: Answer = {
  denied: false,
  messages: [],
  restLast: 0,
  restTimeMs: 0,
  channelName: '',
};
const DENIED: Answer = { ...NOTHING, denied: true };

export const SCAN_READS: Reads<'Link.Scan' | 'Link.Scans'> = {
  'Link.Scan': async (context, scan) => {
    const { answers, index } = await scanShard(context, { scans: [scan], afterTimeMs: 0 });
    return { response: answers[0] ?? NOTHING, index };
  },
  'Link.Scans': async (context, request) => {
    const { answers, index } = await scanShard(context, request);
    return { response: () => encodeScanAnswers(answers), index };
  },
};

/** Like `toReadable`, but `mayPreview` also admits the callers that `Channels.Preview` admits. */
export function toSearchable(
  context: ReadContext,
  loaded: LoadedConversation,
  mayPreview: boolean,
): SearchableConversation {
  const { raw, view, index } = loaded;
  const { user } = context.caller;
  const isVisitor =
    mayPreview &&
    view.getMembership(user) !== 'member' &&
    isChannelFor(view, user) &&
    !isBannedFrom(view, user) &&
    !context.reads.isQuarantined(raw);
  if (!isVisitor) return toReadable(context, loaded);
  const { head, firstKept: first, name: channelName } = view;
  return { raw, head, first, hidden: new Set(), index, channelName };
}

async function scanShard(
  context: ReadContext,
  { scans, afterTimeMs }: Plain<ScansQuery>,
): Promise<{ readonly answers: readonly Answer[]; readonly index: number }> {
  const { reads } = context;
  if (scans[0] === undefined) return { answers: [], index: 0 };
  const shard = reads.getShard(scans[0].conversation);
  const index = await reads.readIndex(shard);
  // The gateway may have grouped the scans before a shard split.
  const own = scans.filter(({ conversation }) => reads.getShard(conversation) === shard);
  const answers = new Map(own.map((request) => [request, DENIED]));
  const open: OpenScan[] = [];
  const raws = own.map(({ conversation }) => conversation);
  await reads.loadConversations(raws, (i, view) => {
    const request = own[i] as Plain<ScanQuery>;
    const at = view && tryOpen(context, { raw: request.conversation, view, index }, request);
    if (view === undefined || at === undefined) return;
    const extent = toExtent(view, reads.meter);
    const first = Math.max(request.first, at.first, 1);
    const last = Math.min(request.last, at.head);
    const { beforeTimeMs } = request;
    const plan = planScan(extent.buckets, { first, last, afterTimeMs, beforeTimeMs });
    open.push({ request, at, extent, plan });
  });
  const rows = await readPlanned(context, open);
  let bytesLeft = PAGE_BYTES_MAX;
  for (const scan of open) {
    const answer = buildAnswer(
      scan,
      rows.get(scan) ?? [],
      Math.min(scan.request.bytesMax, bytesLeft),
    );
    for (const { content } of answer.messages) bytesLeft -= content.length;
    answers.set(scan.request, answer);
  }
  const postpone = ({ last, beforeTimeMs }: Plain<ScanQuery>): Answer => ({
    ...NOTHING,
    restLast: last,
    restTimeMs: beforeTimeMs,
  });
  return { answers: scans.map((request) => answers.get(request) ?? postpone(request)), index };
}

/** Adjacent parts share a read, and the reads start together so that they share their requests to the state store. */
async function readPlanned(
  { reads }: ReadContext,
  open: readonly OpenScan[],
): Promise<ReadonlyMap<OpenScan, readonly CurrentRow[]>> {
  const sorted = open
    .filter(({ plan }) => plan.from <= plan.through)
    .sort((a, b) => compareBytes(a.at.raw, b.at.raw) || a.plan.from - b.plan.from);
  const runs: { extent: Extent; from: number; through: number; scans: OpenScan[] }[] = [];
  for (const scan of sorted) {
    const { extent, plan } = scan;
    const run = runs.at(-1);
    const isAdjacent =
      run !== undefined &&
      sameBytes(run.extent.conversation, extent.conversation) &&
      plan.from - run.through <= RUN_GAP_ROWS_MAX &&
      plan.through - run.from < RUN_ROWS_MAX &&
      plan.through <= run.extent.head;
    if (isAdjacent) {
      run.through = Math.max(run.through, plan.through);
      run.scans.push(scan);
    } else runs.push({ extent, from: plan.from, through: plan.through, scans: [scan] });
  }
  const found = new Map<OpenScan, readonly CurrentRow[]>();
  await Promise.all(
    runs.map(async ({ extent, from, through, scans }) => {
      const rows = await reads.readRowsOnce(extent, from, through);
      for (const scan of scans)
        found.set(scan, rows.slice(scan.plan.from - from, scan.plan.through - from + 1));
    }),
  );
  return found;
}

function tryOpen(
  context: ReadContext,
  loaded: LoadedConversation,
  { mayPreview }: Plain<ScanQuery>,
): SearchableConversation | undefined {
  try {
    return toSearchable(context, loaded, mayPreview);
  } catch (error) {
    if (isQuarantinedError(error)) return undefined;
    if (error instanceof ParleyError && UNREADABLE.has(error.reason)) return undefined;
    throw error;
  }
}

function buildAnswer(
  { request, at, plan }: OpenScan,
  rows: readonly CurrentRow[],
  bytesMax: number,
): Answer {
  const messages: Plain<ScannedMessage>[] = [];
  let { restLast, restTimeMs } = plan;
  // Only an unindexed range is too long for one scan. Its order relies on times not decreasing.
  if (plan.isCut && rows[0] !== undefined) restTimeMs = new RowView(rows[0].row).timeMs;
  let bytes = 0;
  for (const row of rows.toReversed()) {
    const message = toScanned(at, row, request);
    if (message === undefined) continue;
    bytes += message.content.length;
    if (bytes <= bytesMax) messages.push(message);
    else {
      restLast = Math.max(restLast, message.sequence);
      // Timestamps can decrease after a clock correction.
      restTimeMs = Math.max(restTimeMs, message.timeMs);
    }
  }
  return { denied: false, messages, restLast, restTimeMs, channelName: at.channelName ?? '' };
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
  const isEdited = decodeOverlay(current.overlay).body.length > 0;
  const content = isEdited ? renderMessage({ raw, slot: -1 }, current).content : row.body;
  invariant(content instanceof Uint8Array, 'scan.content-is-encoded');
  return { sequence, timeMs, sender: row.sender, content };
}
