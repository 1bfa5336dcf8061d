/** The types of the handlers behind the identity port. */
import type { CallerContext } from '../../../api/methods/caller.ts';
import type { MethodOf, RequestOf, ResponseOf } from '../../../api/methods/method-names.ts';
import type { IdentityMethod, WorkspaceMethod } from '../../../api/methods/method-table.ts';
import type { Fields } from '../../../proto/codec.ts';

/** Has a handler for every method of the services that the method table routes to the identity service. */
export type IdentityHandlers<Service extends string = string> = {
  readonly [M in Exclude<IdentityMethod, WorkspaceMethod> & MethodOf<Service>]: (
    request: RequestOf<M>,
    context: CallerContext,
  ) => Promise<Fields<ResponseOf<M>>>;
};
