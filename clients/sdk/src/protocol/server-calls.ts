import type { MethodRequests, MethodResponses } from './methods.ts';

/** A method's name with a request that fits its schema. */
export type MethodCall = {
  [M in keyof MethodRequests]: [method: M, request: MethodRequests[M]];
}[keyof MethodRequests];

/** Calls server methods over the live connection. */
export interface ServerCalls {
  isReady(): boolean;
  call<T>(...call: MethodCall): Promise<T>;
  /** Like `call`, but waits for a connection first. Use it for user-initiated requests. */
  callWhenReady<T>(...call: MethodCall): Promise<T>;
}

/** Like `callMethod`, for a response that the SDK describes more precisely than the schema does. */
export function callServer<T>(client: Pick<ServerCalls, 'call'>, ...call: MethodCall): Promise<T> {
  return client.call(...call);
}

/** Like `client.call`, but the method, request and response get their types from the API's schema. */
export function callMethod<M extends keyof MethodRequests>(
  client: { call<T>(method: string, request: object): Promise<T> },
  method: M,
  request: MethodRequests[M],
): Promise<MethodResponses[M]> {
  return client.call(method, request);
}
