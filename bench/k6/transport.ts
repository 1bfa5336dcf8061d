/** A transport-independent interface to the frames of a live connection. */

export interface Row {
  /** This is a string when k6 decodes protobuf, because protobuf JSON encodes 64-bit integers as strings. */
  readonly sequence?: number | string;
  readonly body?: { readonly message?: { readonly text?: { readonly body?: string } } };
}

export interface ServerFrame {
  readonly id?: number | string;
  readonly ready?: { readonly epoch?: number | string; readonly connectionId?: string };
  readonly commit?: object;
  readonly error?: { readonly reason?: string };
  readonly rows?: {
    readonly items: readonly { readonly conversationId: string; readonly rows: readonly Row[] }[];
  };
  readonly ping?: object;
}

export interface Connection {
  send(frame: object): void;
  close(): void;
}

/** Connects with the given access token and sends the hello frame. */
export type Connector = (token: string, onFrame: (frame: ServerFrame) => void) => Connection;

export const HELLO_ID = 1;
