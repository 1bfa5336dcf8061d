/** Creates applications and their users through the admin and server-side APIs. */
import { call, mapParallel, type Account } from '../../tests/harness/users/accounts.ts';
import type { ServerUnderLoad } from './server-process.ts';

/** Rejects unless the call and every item of a batch succeed. */
export type Api = <T>(path: string, body: object, method?: string) => Promise<T>;

export async function openAdmin(server: ServerUnderLoad): Promise<Api> {
  return createApi(
    `${server.url}/parley.admin.v1.AdminService/`,
    await server.createServiceToken('admin'),
  );
}

/** Returns the application's server-side API. */
export async function createApplication(
  { url }: ServerUnderLoad,
  admin: Api,
  name: string,
): Promise<Api> {
  await admin('CreateApplication', { name });
  const { text } = await admin<{ text: string }>('CreateToken', {
    name,
    scopes: ['server'],
    application: name,
  });
  return createApi(`${url}/v1/server/`, text);
}

export function signInUsers(backend: Api, count: number): Promise<Account[]> {
  return mapParallel(count, async (i) => {
    await backend(`users/user-${i}`, {}, 'PUT');
    return backend<Account>(`users/user-${i}/tokens`, { refreshable: true });
  });
}

export function createApi(base: string, token: string): Api {
  return async <T>(path: string, body: object, method = 'POST'): Promise<T> => {
    const response = await call(base, method, `./${path}`, { body, token });
    const { results = [] } = response.body as { results?: { error?: object }[] };
    const failure = response.status === 200 ? results.find(({ error }) => error) : response;
    if (failure) throw new TypeError(`${path} failed: ${JSON.stringify(failure)}`);
    return response.body as T;
  };
}
