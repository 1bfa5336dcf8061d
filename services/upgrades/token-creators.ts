/** Records the creators of the service tokens that earlier versions created. */
import {
  attributeToken,
  type TokenStores,
} from '../accounts/identity/service-tokens/token-creators.ts';

/** Safe to repeat and to run on several nodes. */
export async function attributeTokens(stores: TokenStores, signal: AbortSignal): Promise<void> {
  for (const token of await stores.serviceTokens.listUnattributed())
    if (!signal.aborted) await attributeToken(stores, token);
}
