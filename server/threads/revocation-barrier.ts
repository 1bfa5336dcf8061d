/**
 * Holds the response to a call that may have revoked a session until every gateway thread has applied the revocation.
 * Otherwise a request that follows a sign-out could reach a thread that still accepts the token.
 */
export class RevocationBarrier {
  /** Threads apply revocations in order, so the latest delivery covers the earlier ones. */
  #latest: Promise<void> | undefined;

  track(delivery: Promise<void>): Promise<void> {
    // The session is revoked even if a delivery fails, and the next poll repeats the delivery.
    this.#latest = delivery.catch(() => undefined);
    return delivery;
  }

  /** Wraps a target of `serveCalls`. */
  guard(service: object): object {
    const get = (_: object, name: string | symbol): unknown => {
      const method: unknown = Reflect.get(service, name);
      if (typeof method !== 'function') return method;
      return async (...args: unknown[]): Promise<unknown> => {
        const before = this.#latest;
        try {
          return (await Reflect.apply(method, service, args)) as unknown;
        } finally {
          if (this.#latest !== before) await this.#latest;
        }
      };
    };
    return new Proxy({}, { has: (_, name) => name in service, get });
  }
}
