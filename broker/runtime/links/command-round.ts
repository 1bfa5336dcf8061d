/**
 * Preserves the order of the commands that a gateway sends to one shard. After a transient error, the gateway resends
 * the command in a new round. Any commands that it sent before seeing the error are also rejected, even if this store
 * has since become the shard's leader, so that they are resent in their original order.
 */
import { TRANSIENT_REASONS } from '../../../core/errors.ts';
import type { ErrorFields } from '../../../core/wire/link-payload.ts';
import type { Responder, CommitResponse } from '../commands/pending-responses.ts';

export class CommandRound implements Responder {
  readonly number: number;
  readonly #gateway: Responder;
  /** True once a command in this round has been rejected with a transient error. */
  isOver = false;

  constructor(number: number, gateway: Responder) {
    this.number = number;
    this.#gateway = gateway;
  }

  onCommit(request: number, answer: CommitResponse): void {
    this.#gateway.onCommit(request, answer);
  }

  refused(request: number, rejection: ErrorFields): void {
    this.isOver ||= TRANSIENT_REASONS.has(rejection.reason);
    this.#gateway.refused(request, rejection);
  }
}
