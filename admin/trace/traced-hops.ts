/** Pure functions that turn what we know about a message's path into trace lines. */
import { sameBytes } from '../../core/bytes.ts';
import { decodeUuid, encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { PushDelivery } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import type {
  FindHopsResponse,
  TracedHop,
  TracedRecipient,
} from '../../proto/gen/parley/admin/v1/trace_pb.ts';
import type { Message, Receipt } from '../../proto/gen/parley/v1/types_pb.ts';

export interface NodeResponse {
  readonly node: number;
  /** The node's response, or the reason why it did not respond. */
  readonly answer: Plain<FindHopsResponse> | string;
}

export type PushRecord = Pick<Plain<PushDelivery>, 'userId' | 'deviceId' | 'lines'>;

type TraceLine = Plain<TracedHop>;

const NOTHING = { tookMs: 0, node: 0, deviceId: '', text: '' };
/** A device that is online should not need longer than this to submit a message. */
const OFFLINE_THRESHOLD_MS = 5000;
/** How far a gateway's clock may be ahead of the leader's when an acknowledgment is matched to its marker. */
const CLOCK_SKEW_MS = 1000;

export function buildTraceLines(
  message: Pick<Plain<Message>, 'timeMs' | 'clientMessageId'>,
  nodes: readonly NodeResponse[],
): {
  readonly hops: readonly TraceLine[];
  readonly slow: readonly TraceLine[];
  readonly unknown: string[];
} {
  const { timeMs } = message;
  const hops: TraceLine[] = [{ ...NOTHING, what: 'stamped', timeMs }];
  const slow: TraceLine[] = [];
  const unknown: string[] = [];
  for (const { node, answer } of nodes) {
    if (typeof answer === 'string') {
      unknown.push(`activity on node ${node}: ${answer}`);
      continue;
    }
    hops.push(...buildNodeLines(node, answer));
    for (const { what, endTimeMs, tookMs } of answer.slow)
      slow.push({ ...NOTHING, what, timeMs: endTimeMs, tookMs, node });
    if (answer.sinceTimeMs > timeMs) {
      const since = new Date(answer.sinceTimeMs).toISOString().slice(0, 19).replace('T', ' ');
      unknown.push(`activity on node ${node}: it has no records before ${since} UTC`);
    }
  }
  const writtenMs = getComposeTimeMs(message);
  if (writtenMs === undefined)
    unknown.push('when the message was written: the client does not report it');
  else {
    const tookMs = timeMs - writtenMs;
    const text =
      tookMs < OFFLINE_THRESHOLD_MS ? '' : 'the device was offline, or was still uploading a file';
    hops.push({ ...NOTHING, what: 'written', timeMs: writtenMs, text });
  }
  return { hops: hops.toSorted(byTime), slow: slow.toSorted(byTime), unknown };
}

function buildNodeLines(node: number, { hops }: Plain<FindHopsResponse>): readonly TraceLine[] {
  return hops.flatMap(({ kind, timeMs, tookMs, count }): readonly TraceLine[] => {
    if (kind === 'arrived') {
      const text = `for ${count} connection${count === 1 ? '' : 's'}`;
      return [{ ...NOTHING, what: 'arrived', timeMs, tookMs, node, text }];
    }
    if (kind !== 'committed') return [];
    const text =
      count > 1
        ? `the append took ${count} attempts: the shard had no leader, or was overloaded`
        : '';
    return [
      { ...NOTHING, what: 'accepted', timeMs: timeMs - tookMs, node },
      { ...NOTHING, what: 'stored', timeMs, tookMs, node, text },
    ];
  });
}

/** If the client message id is a version 7 UUID, it contains a timestamp. */
function getComposeTimeMs({
  timeMs,
  clientMessageId,
}: Pick<Plain<Message>, 'timeMs' | 'clientMessageId'>): number | undefined {
  const raw = decodeUuid(clientMessageId);
  if (raw === undefined || (raw[6] ?? 0) >>> 4 !== 7) return undefined;
  let writtenMs = 0;
  for (const byte of raw.subarray(0, 6)) writtenMs = writtenMs * 256 + byte;
  // A message cannot have been written after it arrived, even if the device's clock is ahead.
  return Math.min(writtenMs, timeMs);
}

export function traceRecipient(
  receipt: Plain<Receipt>,
  { sequence, timeMs: sentMs }: Pick<Plain<Message>, 'sequence' | 'timeMs'>,
  known: { readonly nodes: readonly NodeResponse[]; readonly pushed: readonly PushRecord[] },
): Pick<Plain<TracedRecipient>, 'userId' | 'state' | 'hops'> {
  const { userId, deliveredThrough, readThrough, messageReadTimeMs } = receipt;
  const hops = buildDeliveryLines(receipt, sentMs, known.nodes);
  const isDelivered = deliveredThrough >= sequence;
  const isRead = readThrough >= sequence;
  if (messageReadTimeMs > 0) hops.push(createLine('read', messageReadTimeMs, ''));
  for (const { deviceId, lines } of known.pushed.filter((one) => one.userId === userId))
    for (const { timeMs, text } of lines)
      hops.push({ ...NOTHING, what: 'pushed', timeMs, deviceId, text });
  const state = isRead ? 'read' : isDelivered ? 'delivered' : 'waiting';
  return { userId, state, hops: hops.toSorted(byTime) };
}

/** Returns a note for the trace's `unknown` list if any recipient's time is missing. */
export function describeMissingTimes(
  receipts: readonly Plain<Receipt>[],
  sequence: number,
): readonly string[] {
  const isMissing = receipts.some(
    (receipt) =>
      (receipt.deliveredThrough >= sequence && receipt.messageDeliveredTimeMs === 0) ||
      (receipt.readThrough >= sequence && receipt.messageReadTimeMs === 0),
  );
  return isMissing ? ['some delivery and read times: they are kept only for recent messages'] : [];
}

/** The first delivery takes its time from the log, which survives restarts. The gateways' records add the devices. */
function buildDeliveryLines(
  { userId, messageDeliveredTimeMs: deliveredMs, messageReadTimeMs: readMs }: Plain<Receipt>,
  sentMs: number,
  nodes: readonly NodeResponse[],
): TraceLine[] {
  const acks = findAckLines(parseId('usr', userId, 'userId'), nodes).toSorted(byTime);
  // An acknowledgment covers all earlier messages. If records are missing, the oldest remaining acknowledgment of a
  // device may belong to a later message.
  const isComplete = nodes.every(
    ({ answer }) => typeof answer !== 'string' && answer.sinceTimeMs <= sentMs,
  );
  if (deliveredMs === 0)
    return acks
      .filter(({ timeMs }) => isComplete && (readMs === 0 || timeMs <= readMs))
      .map((ack) => ({ ...ack, text: 'as recorded by the gateway' }));
  const firstAck =
    (acks[0]?.timeMs ?? Infinity) <= deliveredMs + CLOCK_SKEW_MS ? acks.shift() : undefined;
  const first = { ...NOTHING, what: 'delivered', ...firstAck, timeMs: deliveredMs };
  return isComplete ? [first, ...acks.map((ack) => ({ ...ack, text: 'another device' }))] : [first];
}

function findAckLines(user: Uint8Array, nodes: readonly NodeResponse[]): TraceLine[] {
  return nodes.flatMap(({ node, answer }) =>
    typeof answer === 'string'
      ? []
      : answer.hops
          .filter((hop) => hop.kind === 'acknowledged' && sameBytes(hop.user, user))
          .map(({ timeMs, device }) => ({
            ...createLine('acknowledged', timeMs, ''),
            node,
            deviceId: encodeId('dev', device),
          })),
  );
}

function createLine(what: string, timeMs: number, text: string): TraceLine {
  return { ...NOTHING, what, timeMs, text };
}

function byTime(a: TraceLine, b: TraceLine): number {
  return a.timeMs - b.timeMs;
}
