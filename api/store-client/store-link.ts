/**
 * A gateway's Link to one store, and the records other than requests that the gateway sends over it. stores.ts chooses
 * the store for each request.
 */
import { EMPTY, toDataView } from '../../core/bytes.ts';
import { ReconnectingLink } from '../../core/wire/reconnecting-link.ts';
import { ROUTE_BYTES, ROUTES_FEATURE, ROUTES_FLAG } from '../../core/wire/record-flags.ts';
import { RECORD } from '../../core/wire/record.ts';

/** A user served by this gateway, with the gateway's handle for that user. */
export interface Route {
  readonly handle: number;
  readonly user: Uint8Array;
}

export class StoreLink extends ReconnectingLink {
  /** Applies to both directions. */
  override setDeferral(isOn: boolean): void {
    super.setDeferral(isOn);
    this.write({ kind: RECORD.routes, flags: ROUTES_FLAG.deferral, count: Number(isOn) }, EMPTY);
  }

  acceptMapVersions(): void {
    this.write({ kind: RECORD.routes, flags: ROUTES_FLAG.mapVersions }, EMPTY);
  }

  requestMap(): void {
    this.write({ kind: RECORD.mapRequest }, EMPTY);
  }

  /** Sends a record without effect. A quiet Link detects a failure only after it has sent something. */
  probe(): void {
    this.write({ kind: RECORD.unsubscribe }, EMPTY);
  }

  sendTyping(conversation: Uint8Array, user: Uint8Array, isTyping: boolean): void {
    if (!this.isWritable) return;
    const payload = new Uint8Array(17);
    payload.set(user, 0);
    payload[16] = isTyping ? 1 : 0;
    this.write({ kind: RECORD.typing, id: conversation }, payload);
  }

  /** `flags` (see ROUTES_FLAG) indicates whether `users` is the complete list. */
  addRoutes(users: readonly Route[], flags: number): void {
    const payload = new Uint8Array(users.length * ROUTE_BYTES);
    const view = toDataView(payload);
    for (const [i, { handle, user }] of users.entries()) {
      view.setUint32(i * ROUTE_BYTES, handle, true);
      payload.set(user, i * ROUTE_BYTES + 4);
    }
    const extra = ROUTES_FEATURE.relays | ROUTES_FEATURE.notices | ROUTES_FEATURE.presenceStates;
    this.write({ kind: RECORD.routes, flags, extra }, payload);
  }

  removeRoutes(handles: readonly number[]): void {
    if (handles.length === 0) return;
    const payload = new Uint8Array(handles.length * 4);
    const view = toDataView(payload);
    for (const [i, handle] of handles.entries()) view.setUint32(i * 4, handle, true);
    this.write({ kind: RECORD.unroutes }, payload);
  }

  subscribe(conversations: readonly Uint8Array[], isOn: boolean): void {
    if (conversations.length === 0) return;
    const payload = new Uint8Array(conversations.length * 16);
    for (const [i, conversation] of conversations.entries()) payload.set(conversation, i * 16);
    this.write({ kind: isOn ? RECORD.subscribe : RECORD.unsubscribe }, payload);
  }
}
