/** Calls the server-side API. */
import { call } from '../../tests/harness/users/accounts.ts';

/** Rejects unless the call and every item of a batch succeed. */
export type Api = <T>(path: string, body: object, method?: string) => Promise<T>;

export function createApi(base: string, token: string): Api {
  return async <T>(path: string, body: object, method = 'POST'): Promise<T> => {
    const response = await call(base, method, `./${path}`, { body, token });
    const { results = [] } = response.body as { results?: { error?: object }[] };
    const failure = response.status === 200 ? results.find(({ error }) => error) : response;
    if (failure) throw new TypeError(`${path} failed: ${JSON.stringify(failure)}`);
    return response.body as T;
  };
}
