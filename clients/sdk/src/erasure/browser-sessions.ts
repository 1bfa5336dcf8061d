/** Applies sign-outs, revocations and erasures to the users of `connectUser` in a browser. */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { HostPort } from '../host.ts';
import type { UserId } from '../protocol/contract.ts';
import {
  findSession,
  forgetSession,
  listSessions,
  readSignOutMarker,
  recordSession,
  SIGN_OUT,
  wipeUser,
} from './browser-data.ts';
import { checkSession } from './check-session.ts';
import { pickChecks } from '../sync/pick-checks.ts';

/** Checks the stored users other than `current`. A revoked or erased user may never start a client here again. */
export async function wipeEndedSessions(
  host: HostPort,
  url: string,
  current?: UserId,
): Promise<void> {
  const others = listSessions().filter((each) => each.url === url && each.userId !== current);
  // The next start repeats a wipe that failed.
  await Promise.allSettled(
    pickChecks(others, host.nowMs()).map(async (session) => {
      const { userId, sessionId } = session;
      const scope = await checkSession(host, session);
      // The user may have signed in again during the request.
      if (scope === undefined || findSession(userId)?.sessionId !== sessionId) return;
      await wipeUser(userId, scope);
      if (scope === 'all') forgetSession(userId);
      else recordSession({ url, userId });
    }),
  );
}

/** Signs the client out when any tab calls `signOutBrowser`. */
export function followSignOut(client: Client, userId: UserId): void {
  let marker = readSignOutMarker();
  const signOut = (): Promise<void> => {
    marker = readSignOutMarker();
    return getEngine(client).signOutAndNotify();
  };
  const onThisPage = (event: Event): void =>
    void (event as CustomEvent<Promise<void>[]>).detail.push(signOut());
  const onStorage = (): void => {
    const previous = marker;
    marker = readSignOutMarker();
    // Clearing localStorage is not a sign-out, and the user may have signed in again while this tab was frozen.
    if (marker && marker !== previous && !findSession(userId)) signOut().catch(() => undefined);
  };
  const listen = (isOn: boolean): void => {
    const method = isOn ? 'addEventListener' : 'removeEventListener';
    globalThis[method]?.(SIGN_OUT, onThisPage);
    globalThis[method]?.('storage', onStorage);
  };
  listen(true);
  client.on(
    'wiped',
    ({ scope, isComplete }) => scope === 'all' && isComplete && forgetSession(userId),
  );
  client.connection.subscribe(() => {
    const { phase, reason } = client.connection.get();
    listen(phase !== 'stopped' || reason === 'REPLACED');
  });
}
