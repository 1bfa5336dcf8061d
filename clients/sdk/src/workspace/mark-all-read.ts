/** Marks many conversations as read, and reports how far the change has come. */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { Engine } from '../engine.ts';
import type { ConversationId, ReceiptMark } from '../protocol/contract.ts';
import { Cell, type Store } from '../store.ts';

/**
 * While the state is `sending`, closing the client may lose the change. `queued` means that the change is stored on this
 * device and will be sent, also after a restart. `done` means that the server has confirmed it.
 */
export type MarkAllState = 'sending' | 'queued' | 'done';

const CHECK_MS = 200;
/** A connected client reports `queued` only if the server takes longer than this. */
const CONFIRM_MS = 5_000;
/** The server does not respond to markers, so a rejection shows only as a missing confirmation. */
const RESEND_MS = 15_000;
const RESEND_MAX = 1_000;

/** Does not mark thread replies as read. The store is updated while it has subscribers. */
export function markAllRead(client: Client, ids: readonly ConversationId[]): Store<MarkAllState> {
  const engine = getEngine(client);
  const { own, host } = engine;
  for (const id of ids) {
    const conversation = client.conversation(id);
    conversation.markRead(conversation.info.get().head);
  }
  const startMs = host.monotonicMs();
  let sentMs = startMs;
  let isWritten = false;
  let cancel: (() => void) | undefined;
  void own.waitForWrites().then(() => (isWritten = true));
  const isUnconfirmed = (id: ConversationId): boolean =>
    (own.reads.has(id) || own.patches.has(id)) &&
    client.conversation(id).info.get().role !== undefined;
  const check = (): void => {
    const unconfirmed = ids.filter(isUnconfirmed);
    if (unconfirmed.length === 0) return state.set('done');
    const nowMs = host.monotonicMs();
    const { phase, saved } = client.connection.get();
    if (phase !== 'stopped') cancel = host.after(CHECK_MS, check);
    if (nowMs - sentMs >= RESEND_MS) {
      sentMs = nowMs;
      resendMarkers(engine, unconfirmed);
    }
    const isStored = isWritten && saved && engine.mayWrite();
    const isOverdue = phase !== 'live' || nowMs - startMs >= CONFIRM_MS;
    state.set(isStored && isOverdue ? 'queued' : 'sending');
  };
  const state = new Cell<MarkAllState>('sending', Object.is, (by) => {
    cancel?.();
    if (by > 0) check();
  });
  return state;
}

/** After a failure, the next round sends the markers again. */
function resendMarkers(engine: Engine, ids: readonly ConversationId[]): void {
  if (!engine.isReady()) return;
  const read: ReceiptMark[] = [];
  for (const conversationId of ids.slice(0, RESEND_MAX)) {
    const log = engine.getLog(conversationId);
    const through = engine.own.reads.get(conversationId);
    if (log === undefined || through === undefined) continue;
    engine.checkRead(conversationId, { after: log.receipts.reported.read, through }, (sequence) => {
      // The check of an encrypted marker ends later, and starts a request of its own.
      if (read.push({ conversationId, sequence, epoch: log.epoch }) > 1) return;
      Promise.resolve()
        .then(() => engine.callWhenReady('Messages.Report', { read: read.splice(0) }))
        .catch(() => undefined);
    });
  }
}
