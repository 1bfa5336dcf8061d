/** Creates and removes the throwaway users of a run. */
import { call, unwrap, type ApiResult } from '../client/http.ts';
import type { Account, Tokens } from '../client/session.ts';
import { DISPLAY_URL, SERVICE_TOKEN } from './environment.ts';
import { describeError, type ApiError } from './failures.ts';
import { increment } from './metrics.ts';

export interface UserSet {
  /** `k6-<random>-<number of users>`. The users' IDs are derived from it, so cleanup needs nothing else. */
  readonly runId: string;
  /** The users' random password. Present only if they sign up, instead of being created with the server-side API. */
  readonly password?: string;
}

interface BatchResponse<T = { readonly tokens?: Tokens }> {
  readonly results: readonly (T & { readonly error?: ApiError })[];
}

const BATCH_SIZE = 50;
const SLOW_REQUEST_TIMEOUT_MS = 60_000;

/** Chooses the users' IDs and how to create them, without creating anything. */
export function planUsers(count: number, isSignUpOpen: boolean): UserSet {
  const runId = `k6-${crypto.randomUUID().slice(-12)}-${count}`;
  if (canManageUsers(runId)) return { runId };
  if (isSignUpOpen) return { runId, password: crypto.randomUUID() };
  throw new Error(
    'Cannot create users: sign-up is not open (PARLEY_SIGNUP), and TOKEN is not a service token with the server scope. ' +
      'Set TOKEN to the output of: parley token create --name k6 --scope server,broker,act_as,workspace',
  );
}

export function createUsers({ runId, password }: UserSet): Account[] {
  return listIdBatches(runId).flatMap((ids) => {
    if (password !== undefined)
      return ids.map((username) =>
        toAccount(unwrap('sign up', authenticate('signup', { username, password })).tokens),
      );
    callBatch('create users', 'users:batchUpsert', { users: ids.map((id) => ({ id, name: id })) });
    const requests = ids.map((user) => ({ user, device: 'k6', refreshable: true }));
    return callBatch('issue tokens', 'tokens:batchIssue', { requests }).results.flatMap(
      ({ tokens }) => (tokens === undefined ? [] : [toAccount(tokens)]),
    );
  });
}

/** Succeeds for users who do not exist. */
export function removeUsers({ runId, password }: UserSet): void {
  // Deletions have a long timeout, so detect a frozen server first.
  unwrap('remove the test users', call({ route: 'GET /v1/meta' }));
  for (const users of listIdBatches(runId)) {
    if (password === undefined) callBatch('remove the test users', 'users:batchDelete', { users });
    else for (const username of users) deleteOwnAccount({ username, password });
    increment('users_removed', users.length);
  }
}

export function describeCleanup({ runId, password }: UserSet): string {
  return password === undefined
    ? `run this with the same TOKEN: k6 run -e URL=${DISPLAY_URL} -e RUN=${runId} bench/k6/cleanup.ts`
    : `find them with "parley user list ${runId}" and remove them with "parley user erase"`;
}

/** Deletes a user who does not exist, to verify that cleanup will be permitted. */
function canManageUsers(runId: string): boolean {
  if (SERVICE_TOKEN === '') return false;
  const { error } = call({ route: `DELETE /v1/server/users/${runId}`, token: SERVICE_TOKEN });
  if (error === undefined) return true;
  // A token for broker.v1 alone still works with sign-up.
  if (error.reason === 'SCOPE_REQUIRED') return false;
  throw new Error(`Cannot create users: ${describeError(error)}`);
}

export function getUserId(runId: string, index: number): string {
  return `${runId}-${index}`;
}

function listIdBatches(runId: string): string[][] {
  const ids = Array.from({ length: Number(runId.split('-')[2]) }, (_, i) => getUserId(runId, i));
  return Array.from({ length: Math.ceil(ids.length / BATCH_SIZE) }, (_, i) =>
    ids.slice(i * BATCH_SIZE, (i + 1) * BATCH_SIZE),
  );
}

export function callBatch<T = { readonly tokens?: Tokens }>(
  action: string,
  path: string,
  body: object,
): BatchResponse<T> {
  const route = `POST /v1/server/${path}`;
  const request = { route, token: SERVICE_TOKEN, body, timeoutMs: SLOW_REQUEST_TIMEOUT_MS };
  const response = unwrap(action, call<BatchResponse<T>>(request));
  for (const { error } of response.results) if (error !== undefined) unwrap(action, { error });
  return response;
}

function authenticate(
  method: 'signup' | 'login',
  credentials: object,
): ApiResult<{ tokens: Tokens }> {
  return call({
    route: `POST /v1/auth/${method}`,
    body: { ...credentials, device: { name: 'k6' } },
  });
}

function deleteOwnAccount(credentials: { username: string; password: string }): void {
  // The tokens from the sign-up may have expired.
  const login = authenticate('login', credentials);
  if (login.error?.reason === 'LOGIN_FAILED') return;
  const token = unwrap('remove the test users', login).tokens.accessToken;
  const body = { password: credentials.password, messages: 'keep' };
  unwrap('remove the test users', call({ route: 'DELETE /v1/users/me', token, body }));
}

function toAccount(tokens: Tokens): Account {
  return { ...tokens, issuedMs: Date.now() };
}
