/** Calls server methods over the live connection. */
export interface ServerCalls {
  isReady(): boolean;
  call<T>(method: string, request: unknown): Promise<T>;
  /** Like `call`, but waits for a connection first. Use it for user-initiated requests. */
  callWhenReady<T>(method: string, request: unknown): Promise<T>;
}
