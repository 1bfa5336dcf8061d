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

/** A cheaper call is not worth a message to its gateway. The rate limits bound such calls. */
const REPORTED_US_MIN = 1000;

/** Wraps a target of `serveCalls`. `chargeReads` receives the stores' time for each of a user's calls. */
export function attributeCalls(
  service: object,
  chargeReads: (userId: string, costUs: number) => void,
): object {
  const get = (_: object, name: string | symbol): unknown => {
    const method: unknown = Reflect.get(service, name);
    if (typeof method !== 'function') return method;
    return async (...args: unknown[]): Promise<unknown> => {
      let totalUs = 0;
      const chargeQuery = (costUs: number): void => void (totalUs += costUs);
      try {
        return await runInWorkContext({ owner: findOwner(args), chargeQuery }, (): unknown =>
          Reflect.apply(method, service, args),
        );
      } finally {
        const userId = totalUs < REPORTED_US_MIN ? undefined : findCaller(args)?.userId;
        if (userId !== undefined) chargeReads(userId, totalUs);
      }
    };
  };
  return new Proxy({}, { has: (_, name) => name in service, get });
}

/**
 * A call identifies its caller by a session, an address or a user ID. An application or a guest link can create any
 * number of users, so an application's users are one owner, and so are all guests.
 */
function findOwner(args: readonly unknown[]): string {
  const caller = findCaller(args);
  if (caller?.scopes !== undefined && isGuest({ scopes: caller.scopes })) return 'guests';
  const address = args.findLast(isObject)?.address;
  if (caller === undefined && address !== undefined) return `@${address}`;
  const userId = caller?.userId ?? args.find(isUserId);
  if (userId === undefined) return UNKNOWN_OWNER;
  const application = getApplicationOfId(userId);
  return application === BUILT_IN ? userId : `users of ${application}`;
}

function findCaller(args: readonly unknown[]): Argument | undefined {
  return args.filter(isObject).find(({ userId, sessionId }) => Boolean(userId && sessionId));
}

function isObject(arg: unknown): arg is Argument {
  return typeof arg === 'object' && arg !== null;
}

function isUserId(arg: unknown): arg is string {
  return typeof arg === 'string' && arg.startsWith('usr_');
}
