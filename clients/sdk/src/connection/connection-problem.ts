/** Explains why a client is not connected, on any transport. */
import type { Client, ConnectionState } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import { ClientError, shouldRetryLater } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import { Cell, type Store } from '../store.ts';
import { checkServer, createOfflineError, isDeviceOffline } from './check-server.ts';
import { ConnectionError, SIGNED_OUT } from './connection-error.ts';

const VERSION_PROBLEMS: Partial<Record<Reason, string>> = {
  CLIENT_TOO_OLD: 'this version of @parley/sdk is too old for the server: update it',
  PROTOCOL_UNSUPPORTED:
    'the server does not support this version of @parley/sdk: upgrade the server to 0.7.0 or later, and finish the upgrade',
};

const stores = new WeakMap<Client, Store<ConnectionError | undefined>>();

/** The value is undefined while the client is connected, and until an attempt has failed. */
export function connectionProblem(client: Client): Store<ConnectionError | undefined> {
  const store = stores.get(client) ?? trackProblem(client);
  stores.set(client, store);
  return store;
}

function trackProblem(client: Client): Store<ConnectionError | undefined> {
  const { url } = getEngine(client);
  const problem = new Cell<ConnectionError | undefined>(
    undefined,
    (a, b) => a?.message === b?.message,
  );
  let isChecking = false;
  let checked: ConnectionState | undefined;
  const update = async (): Promise<void> => {
    const state = client.connection.get();
    if (state.reason === undefined || state.reason === 'REPLACED') return problem.set(undefined);
    if (state.phase === 'connecting' || state === checked || isChecking) return;
    checked = state;
    isChecking = true;
    // The features are known once any connection has succeeded.
    const found = await diagnose(state.reason, state, url, client.features.get() !== undefined);
    isChecking = false;
    if (client.connection.get().reason === state.reason) problem.set(found);
    // The state may have changed during the check.
    await update();
  };
  client.connection.subscribe(() => void update());
  void update();
  return problem;
}

async function diagnose(
  reason: Reason,
  { phase, credentialError }: ConnectionState,
  url: string,
  hasConnected: boolean,
): Promise<ConnectionError> {
  const mismatch = VERSION_PROBLEMS[reason];
  if (phase === 'stopped' && mismatch) return new ConnectionError('version', reason, mismatch);
  if (phase === 'stopped' && reason !== 'ORIGIN_DENIED')
    return explainSignOut(reason, credentialError);
  if (reason !== 'ORIGIN_DENIED' && isDeviceOffline()) return createOfflineError();
  if (isTokenError(reason) && credentialError === undefined) return explainSignOut(reason);
  const found = await checkServer(url, hasConnected);
  if (found !== undefined && (found.kind === 'origin' || reason !== 'ORIGIN_DENIED')) return found;
  if (reason === 'ORIGIN_DENIED') {
    const message =
      "the server does not allow this page's origin: add it to PARLEY_ALLOWED_ORIGINS";
    return new ConnectionError('origin', reason, message);
  }
  if (credentialError === undefined) return createOfflineError();
  return new ConnectionError('token-provider', reason, credentialError);
}

/** `credentialError` is the message of the renewal that failed, if any. */
export function explainSignOut(reason: Reason, credentialError?: string): ConnectionError {
  if (!isTokenError(reason)) {
    const message = `the chat session has ended (${credentialError ?? reason}); sign in again`;
    return new ConnectionError('signed-out', reason, message);
  }
  if (credentialError === SIGNED_OUT) return new ConnectionError('signed-out', reason, SIGNED_OUT);
  return new ConnectionError('token', reason, explainRejection(credentialError ?? reason));
}

/** Explains why the first token could not be obtained. */
export async function explainStartError(error: unknown, url: string): Promise<unknown> {
  if (!(error instanceof ClientError)) return error;
  const { reason, message, metadata, retryAfterMs } = error;
  const more = { metadata, retryAfterMs, cause: error };
  if (reason === 'BACKEND_UNAVAILABLE' && isDeviceOffline()) return createOfflineError();
  if (error instanceof ConnectionError) return error;
  if (reason === 'SESSION_REVOKED' || reason === 'ACCOUNT_SUSPENDED')
    return new ConnectionError('signed-out', reason, message, more);
  const found = isTokenError(reason) ? undefined : await checkServer(url);
  if (found !== undefined) return found;
  if (shouldRetryLater(reason) && !isTokenError(reason))
    return new ConnectionError('offline', reason, message, more);
  return new ConnectionError('token', reason, explainRejection(message), more);
}

function explainRejection(cause: string): string {
  return `the server rejected the token (${cause}): check that your backend issues a new token for every request, for this server and application`;
}

function isTokenError(reason: Reason): boolean {
  return reason === 'TOKEN_INVALID' || reason === 'TOKEN_EXPIRED';
}
