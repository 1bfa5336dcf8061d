/** Storage for the responses to requests that have an idempotency key. */

export interface KeyedRequest {
  readonly caller: string;
  readonly method: string;
  readonly key: string;
  /** Equal for requests with the same content. */
  readonly fingerprint: string;
}

export type KeyClaim =
  | {
      readonly state: 'claimed';
      readonly finish: (response: Uint8Array) => Promise<unknown>;
      readonly release: () => Promise<unknown>;
    }
  | { readonly state: 'done'; readonly response: Uint8Array }
  | { readonly state: 'running' | 'conflict' };

export interface KeyedRequestStore {
  /** Among concurrent requests with the same caller, method and key, only one gets `claimed`. */
  claim(request: KeyedRequest): Promise<KeyClaim>;
}
