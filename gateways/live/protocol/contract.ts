/** The inputs and outputs of a `ClientProtocol`, which has no knowledge of timers, sockets or encodings. */
import type { ParleyError, Reason } from '../../../core/errors.ts';
import type { Caller, Commit } from '../../../api/methods/caller.ts';
import type { ReportedMarker, Response, ServerFrame } from '../../../api/methods/contract.ts';
import type { MethodName } from '../../../api/methods/method-names.ts';
import type { Routine } from '../../../api/routines/routine.ts';

export type Done<T> = (outcome: T | ParleyError, nowMs: number) => void;

/**
 * An action that a client protocol asks `Connection` to perform. Effects are queued rather than performed immediately,
 * so that a result never arrives while the protocol is in the middle of a step.
 */
export type Effect =
  | { readonly is: 'frame'; readonly frame: ServerFrame }
  | {
      readonly is: 'result';
      readonly id: number;
      readonly method: MethodName | undefined;
      readonly response: Response;
    }
  | {
      readonly is: 'commit';
      readonly id: number;
      readonly conversation: Uint8Array;
      readonly conversationId: string;
      readonly commit: Commit;
    }
  | {
      readonly is: 'verify';
      readonly token: string;
      /** Set for a hello, which waits for its turn. See `ConnectEntry`. */
      readonly queue?: { readonly isPatient: boolean };
      readonly done: Done<Caller>;
    }
  /** Authenticates the connection as this caller and closes the device's older connection. */
  | {
      readonly is: 'admit';
      readonly caller: Caller;
      /** If set, the gateway scopes the user's route, and calls this once pushes reach the connection. */
      readonly onRouted?: Done<undefined>;
    }
  | {
      readonly is: 'run';
      readonly routine: Routine<unknown>;
      readonly done: Done<unknown>;
      /** True for a resume or check, which waits for its turn in the sync queue. */
      readonly isSync?: boolean;
      /** True for a call that only reads. */
      readonly isRead?: boolean;
      /** Set for a token refresh, which waits for those of other connections unless it is urgent. */
      readonly refresh?: 'batched' | 'urgent' | undefined;
    }
  | { readonly is: 'send'; readonly command: Uint8Array; readonly done: Done<Commit> }
  /** Queries which of these users do not exist. */
  | {
      readonly is: 'unknown-users';
      readonly users: readonly Uint8Array[];
      readonly done: Done<readonly Uint8Array[]>;
    }
  | { readonly is: 'mark'; readonly command: Uint8Array }
  /** The device's acknowledgments. The resulting marker updates may be deferred. */
  | { readonly is: 'reported'; readonly marks: readonly ReportedMarker[] }
  | {
      readonly is: 'typing';
      readonly conversation: Uint8Array;
      readonly user: Uint8Array;
      readonly isTyping: boolean;
    }
  /** Subscribes the client to the presence of exactly these users. */
  | { readonly is: 'watch'; readonly users: readonly Uint8Array[]; readonly isAnew: boolean }
  | { readonly is: 'close'; readonly code: number; readonly reason: Reason | '' };

/** A row to be delivered to connections. It is built once and shared by all of them. */
export interface RowEvent {
  readonly conversationId: string;
  readonly epoch: number;
  readonly head: number;
  readonly sequence: number;
  readonly isLargeGroup: boolean;
  /** In a group, the period from the row's arrival in which its delivery marker may wait for a read. */
  readonly hold?: { readonly fromMs: number; readonly untilMs: number } | undefined;
  readonly device: Uint8Array;
  readonly outbox: Uint8Array;
  readonly clientMessageId: Uint8Array;
}

/**
 * How much of a row a connection receives: nothing, the full row, everything except the body, or only the
 * conversation's latest position.
 */
export type RowVerdict = 'none' | 'full' | 'stub' | 'head';
