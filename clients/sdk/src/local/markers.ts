/**
 * Tracks the receipts that this device needs to send. A message counts as delivered once it is stored locally, and as
 * read once it has been seen. Markers never move backward and are not lost when the device goes offline. The first
 * report is sent immediately, and later reports are sent at most every 100 ms. The server does not respond to reports,
 * so an unconfirmed marker is resent the next time its conversation changes. After a disconnect, the markers from the
 * last 10 s are resent, in case the server lost them in a crash.
 */
import type { ClientFrame, ConversationId, ReceiptMark, Sequence } from '../protocol/contract.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { HostPort } from '../host.ts';

const REPORT_MS = 100;
/**
 * The report interval in a busy large group, where the server keeps only one marker every 2 s. Together, the two
 * intervals must stay below the 5 s after which the server sends a push notification.
 */
const BUSY_REPORT_MS = 1_000;
const BUSY_MEMBERS_MIN = 100;
/** A group is busy after this many delivery reports without a pause of `BUSY_PAUSE_MS`. */
const BUSY_STREAK_MIN = 10;
const BUSY_PAUSE_MS = 1_500;
/** A short delay so that all messages from one frame are reported together. */
const GATHER_MS = 5;
const REPEAT_MS = 10_000;
const ITEMS_MAX = 200;
const RECENT_MAX = 2_000;

export interface MarkersHooks {
  getLog(id: ConversationId): ConversationLog | undefined;
  getLogs(): Iterable<ConversationLog>;
  /** Calls `report` with the part of a read marker that covers no undecrypted message. */
  checkRead(id: ConversationId, sequence: Sequence, report: (sequence: Sequence) => void): void;
  /** Returns false if there is no connection. */
  notify(frame: ClientFrame): boolean;
}

interface SentMarker {
  readonly kind: 'delivered' | 'read';
  readonly id: ConversationId;
  readonly sequence: Sequence;
  readonly atMs: number;
  /** The number of reports of this kind and conversation since the last pause. */
  readonly streak: number;
}

export class Markers {
  readonly #host: HostPort;
  readonly #hooks: MarkersHooks;
  readonly #delivered = new Map<ConversationId, Sequence>();
  readonly #read = new Map<ConversationId, Sequence>();
  /** The markers already reported on this connection. They are not resent for 10 s, because a confirmation can take that long. */
  readonly #reported = new Map<string, SentMarker>();
  #recent: SentMarker[] = [];
  #disconnectedAtMs = Number.POSITIVE_INFINITY;
  #reportedAtMs = Number.NEGATIVE_INFINITY;
  #cancel: (() => void) | undefined;
  #dueMs = 0;

  constructor(host: HostPort, hooks: MarkersHooks) {
    this.#host = host;
    this.#hooks = hooks;
  }

  /**
   * Called after messages have been stored locally. The delivery receipt may be sent together with an unconfirmed read
   * marker.
   */
  onStored(id: ConversationId, unconfirmedRead: Sequence | undefined): void {
    if (unconfirmedRead !== undefined) this.read(id, unconfirmedRead);
    const log = this.#hooks.getLog(id);
    if (log === undefined || !isReportable(log) || log.cursor <= log.receipts.reported.delivered)
      return;
    this.#enqueue('delivered', id, log.cursor);
  }

  read(id: ConversationId, sequence: Sequence): void {
    this.#hooks.checkRead(id, sequence, (checked) => this.#enqueue('read', id, checked));
  }

  /** Discards a conversation's markers, because its sequence numbers now refer to different messages. */
  forget(id: ConversationId): void {
    this.#delivered.delete(id);
    this.#read.delete(id);
    this.#recent = this.#recent.filter((sent) => sent.id !== id);
    this.#reported.delete(`delivered ${id}`);
    this.#reported.delete(`read ${id}`);
  }

  /** Called when a connection has caught up. Sends, or resends, the markers that the server may not have. */
  live(unconfirmedReads: ReadonlyMap<ConversationId, Sequence>): void {
    this.#reported.clear();
    for (const log of this.#hooks.getLogs()) this.onStored(log.id, unconfirmedReads.get(log.id));
    for (const sent of this.#recent)
      if (sent.atMs >= this.#disconnectedAtMs - REPEAT_MS)
        this.#enqueue(sent.kind, sent.id, sent.sequence);
    this.#disconnectedAtMs = Number.POSITIVE_INFINITY;
  }

  lost(): void {
    this.#disconnectedAtMs = Math.min(this.#disconnectedAtMs, this.#host.monotonicMs());
    this.stop();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #enqueue(kind: 'delivered' | 'read', id: ConversationId, sequence: Sequence): void {
    const reported = this.#reported.get(`${kind} ${id}`);
    const isRecent = reported !== undefined && this.#host.monotonicMs() - reported.atMs < REPEAT_MS;
    if (isRecent && reported.sequence >= sequence) return;
    const wanted = kind === 'read' ? this.#read : this.#delivered;
    if ((wanted.get(id) ?? 0) < sequence) wanted.set(id, sequence);
    // This timer also picks up any markers left over from an earlier report that was interrupted by a disconnect.
    this.#scheduleReport(Math.max(this.#reportedAtMs + REPORT_MS, this.#getBusyUntilMs(id)));
  }

  #getBusyUntilMs(id: ConversationId): number {
    const last = this.#reported.get(`delivered ${id}`);
    const isLarge = (this.#hooks.getLog(id)?.resource.memberCount ?? 0) >= BUSY_MEMBERS_MIN;
    const isBusy = isLarge && last !== undefined && last.streak >= BUSY_STREAK_MIN;
    return isBusy ? last.atMs + BUSY_REPORT_MS : Number.NEGATIVE_INFINITY;
  }

  /** Keeps a report that is due earlier. Each report takes the markers of all conversations. */
  #scheduleReport(earliestMs: number): void {
    const nowMs = this.#host.monotonicMs();
    const dueMs = Math.max(earliestMs, nowMs + GATHER_MS);
    if (this.#cancel !== undefined && this.#dueMs <= dueMs) return;
    this.#cancel?.();
    this.#dueMs = dueMs;
    this.#cancel = this.#host.after(dueMs - nowMs, () => this.#report());
  }

  #report(): void {
    this.#cancel = undefined;
    const delivered = this.#take('delivered', this.#delivered);
    const read = this.#take('read', this.#read);
    if (delivered.length + read.length === 0) return;
    const isSent = this.#hooks.notify({
      receipt: {
        ...(delivered.length > 0
          ? { delivered: delivered.map((each) => this.#toReceipt(each)) }
          : {}),
        ...(read.length > 0 ? { read: read.map((each) => this.#toReceipt(each)) } : {}),
      },
    });
    // If there is no connection, discard the markers. They are recomputed on the next connection.
    if (!isSent) return;
    const nowMs = this.#host.monotonicMs();
    this.#reportedAtMs = nowMs;
    for (const each of [...delivered, ...read]) this.#reported.set(`${each.kind} ${each.id}`, each);
    this.#recent = [...this.#recent, ...delivered, ...read]
      .filter((each) => nowMs - each.atMs <= REPEAT_MS)
      .slice(-RECENT_MAX);
    if (this.#delivered.size + this.#read.size > 0) this.#scheduleReport(nowMs + REPORT_MS);
  }

  #take(kind: SentMarker['kind'], wanted: Map<ConversationId, Sequence>): SentMarker[] {
    const taken: SentMarker[] = [];
    const atMs = this.#host.monotonicMs();
    for (const [id, sequence] of wanted) {
      if (taken.length >= ITEMS_MAX) break;
      const last = this.#reported.get(`${kind} ${id}`);
      const streak = last !== undefined && atMs - last.atMs < BUSY_PAUSE_MS ? last.streak + 1 : 1;
      taken.push({ kind, id, sequence, atMs, streak });
      wanted.delete(id);
    }
    return taken;
  }

  #toReceipt(sent: SentMarker): ReceiptMark {
    const epoch = this.#hooks.getLog(sent.id)?.epoch ?? 0;
    const mark = { conversationId: sent.id, sequence: sent.sequence };
    return epoch === 0 ? mark : { ...mark, epoch };
  }
}

function isReportable(log: ConversationLog): boolean {
  return log.isOnServer && log.resource.me?.role !== '';
}
