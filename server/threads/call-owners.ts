/** Attributes a gateway's calls to their callers, who then take turns at the database and the hashing threads. */
import { isGuest } from '../../api/roles/guests.ts';
import { BUILT_IN, getApplicationOfId } from '../../core/rules/application.ts';
import { runInWorkContext } from '../../platform/system/work-context.ts';

interface Argument {
  readonly userId?: string;
  readonly sessionId?: string;
  readonly scopes?: readonly string[];
  readonly address?: string;
}

/** Keeps the calls without a known caller apart from the server's own work. */
const UNKNOWN_OWNER = 'gateway';

/** Wraps a target of `serveCalls`. */
export function attributeCalls(service: object): object {
  const get = (_: object, name: string | symbol): unknown => {
    const method: unknown = Reflect.get(service, name);
    if (typeof method !== 'function') return method;
    return (...args: unknown[]): Promise<unknown> =>
      runInWorkContext({ owner: findOwner(args) }, (): unknown =>
        Reflect.apply(method, service, args),
      );
  };
  return new Proxy({}, { has: (_, name) => name in service, get });
}

/**
 * A call identifies its caller by a session, an address or a user ID. An application or a guest link can create any
 * number of users, so an application's users are one owner, and so are all guests.
 */
function findOwner(args: readonly unknown[]): string {
  const objects = args.filter((arg): arg is Argument => typeof arg === 'object' && arg !== null);
  const caller = objects.find(({ userId, sessionId }) => Boolean(userId && sessionId));
  if (caller?.scopes !== undefined && isGuest({ scopes: caller.scopes })) return 'guests';
  const address = objects.at(-1)?.address;
  if (caller === undefined && address !== undefined) return `@${address}`;
  const userId = caller?.userId ?? args.find(isUserId);
  if (userId === undefined) return UNKNOWN_OWNER;
  const application = getApplicationOfId(userId);
  return application === BUILT_IN ? userId : `users of ${application}`;
}

function isUserId(arg: unknown): arg is string {
  return typeof arg === 'string' && arg.startsWith('usr_');
}
