import type { ClientFrame } from '../protocol/contract.ts';

/** Carries the traffic of a client that has no connection of its own. */
export interface ConnectionDelegate {
  readonly isReady: boolean;
  call<T>(method: string, request: unknown): Promise<T>;
  notify(frame: ClientFrame): boolean;
  probe(): void;
}
