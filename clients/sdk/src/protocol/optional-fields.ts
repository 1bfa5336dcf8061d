/** Sends request fields that only make a response smaller. An older server rejects them, and so can an older node during an upgrade. */
import type { Store } from '../store.ts';
import { getReason } from './errors.ts';
import type { MethodRequests, MethodResponses } from './methods.ts';
import type { CallServer, Method } from './server-calls.ts';

export interface OptionalFieldsClient {
  readonly call: CallServer;
  readonly account: { readonly features: Store<ReadonlySet<string> | undefined> };
}

/** Each connection has its own set of features, so the next connection tries the fields again. */
const rejecting = new WeakSet<object>();

export async function callWithOptionalFields<M extends Method>(
  client: OptionalFieldsClient,
  method: M,
  request: MethodRequests[M],
  optional: Partial<MethodRequests[M]>,
): Promise<MethodResponses[M]> {
  const connection = client.account.features.get() ?? client;
  if (!rejecting.has(connection))
    try {
      return await client.call(method, { ...request, ...optional });
    } catch (error) {
      if (getReason(error) !== 'UNKNOWN_FIELD') throw error;
      rejecting.add(connection);
    }
  return client.call(method, request);
}
