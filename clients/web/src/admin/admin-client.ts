/** Calls admin.v1 with the current access token. If a call requires a recent sign-in, prompts the user and then continues. */
import type { Auth } from '@parley/sdk/auth';
import type { WithConfirmation } from '@parley/sdk/internal';
import { fillDefaults } from '@parley/sdk/portable/json-defaults';
import { createContext, useCallback, useContext, useEffect, useRef, useState } from 'react';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';
import { adminStrings } from './admin-strings.ts';
import { ADMIN_DEFAULTS, type AdminRequests, type AdminResponses } from './contract.ts';

export type AdminMethod = keyof AdminResponses;

type Credential = Awaited<ReturnType<Auth['credential']>>;

const SERVICE = '/parley.admin.v1.AdminService/';
const DEADLINE_MS = 30_000;
/**
 * This polling rate is well below the per-account rate limit. The audit log records identical reads only once every ten
 * minutes.
 */
const WATCH_MS = 4000;

/** An error returned by the server. It carries the server's own message, which explains the cause and what to do about it. */
export class AdminError extends Error {
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}

export class AdminClient {
  readonly #auth: Pick<Auth, 'credential'>;
  readonly #withConfirmation: WithConfirmation;

  constructor(auth: Pick<Auth, 'credential'>, withConfirmation: WithConfirmation) {
    this.#auth = auth;
    this.#withConfirmation = withConfirmation;
  }

  call<M extends AdminMethod>(
    method: M,
    request: AdminRequests[M] = {},
  ): Promise<AdminResponses[M]> {
    return this.#withConfirmation(() =>
      this.#call(method, request, 'start').catch((error: unknown) => {
        const reason = getReason(error);
        if (reason !== 'TOKEN_EXPIRED' && reason !== 'TOKEN_INVALID') throw error;
        return this.#call(method, request, 'refused');
      }),
    );
  }

  /** Identifies the signed-in admin. */
  async getCaller(): Promise<Pick<Credential, 'userId' | 'deviceId'>> {
    return this.#auth.credential('start');
  }

  async #call<M extends AdminMethod>(
    method: M,
    request: object,
    why: 'start' | 'refused',
  ): Promise<AdminResponses[M]> {
    const { token } = await this.#auth.credential(why);
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const body = JSON.stringify(request);
    const signal = AbortSignal.timeout(DEADLINE_MS);
    const response = await fetch(SERVICE + method, { method: 'POST', headers, body, signal }).catch(
      () => undefined,
    );
    const answer: unknown = await response?.json().catch(() => undefined);
    if (response?.ok === true && isObject(answer))
      return fillDefaults(answer, ADMIN_DEFAULTS[method]) as AdminResponses[M];
    throw parseError(answer);
  }
}

function parseError(answer: unknown): AdminError {
  const body = isObject(answer) ? answer : {};
  const { reason, message } = body;
  return new AdminError(
    typeof reason === 'string' ? reason : 'BACKEND_UNAVAILABLE',
    typeof message === 'string' ? message.replace(/^[A-Z][A-Z_]+: /, '') : '',
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

const AdminContext = createContext<AdminClient | undefined>(undefined);
export const AdminProvider = AdminContext.Provider;

export function useAdmin(): AdminClient {
  const operator = useContext(AdminContext);
  if (operator === undefined)
    throw new TypeError('this component must be inside the admin console');
  return operator;
}

/** Returns the signed-in admin and their device, or undefined for a moment while they load. */
export function useCaller(): Pick<Credential, 'userId' | 'deviceId'> | undefined {
  const admin = useAdmin();
  return useRequest(useCallback(() => admin.getCaller(), [admin])).value;
}

/** For an operator, the server's own message is more informative than the generic one. */
export function getErrorText(error: unknown): string {
  const reason = getReason(error);
  if (reason === 'ROLE_REQUIRED') return `${adminStrings.noAdmin} ${adminStrings.noAdminMore}`;
  if (reason === 'STEP_UP_REQUIRED' || reason === 'LAST_ADMIN') return describeReason(reason);
  if (error instanceof AdminError && error.message !== '') return error.message;
  return describeReason(reason ?? 'BACKEND_UNAVAILABLE');
}

export interface QueryResult<T> {
  readonly answer: T | undefined;
  readonly error: string | undefined;
  /** The error's reason, such as USER_UNKNOWN. */
  readonly reason: string | undefined;
  readonly refetch: () => void;
}

export const ALWAYS = (): boolean => true;

/**
 * Runs a query whose response is shown on the page, unless `request` is null. If `mayChange` is
 * given, the query is repeated every few seconds while the page is visible, as long as the last attempt failed or
 * `mayChange` returned true for the last response.
 */
export function useQuery<M extends AdminMethod>(
  method: M,
  request: AdminRequests[M] | null = {},
  mayChange?: (answer: AdminResponses[M]) => boolean,
): QueryResult<AdminResponses[M]> {
  const operator = useAdmin();
  const requestKey = JSON.stringify(request);
  const load = useCallback(
    () => operator.call(method, JSON.parse(requestKey) as object),
    [operator, method, requestKey],
  );
  const { value, error, isCurrent, reload } = useRequest(request === null ? undefined : load);
  // Polling would reopen a confirmation that the user has declined.
  const isDeclined = getReason(error) === 'STEP_UP_REQUIRED';
  const isWatched =
    isCurrent && !isDeclined && mayChange && (value === undefined || mayChange(value));
  // The timer starts when a response arrives, so that requests do not pile up on a slow server.
  useEffect(
    () => (isWatched ? scheduleWhenVisible(reload) : undefined),
    [isWatched, value, error, reload],
  );
  return {
    answer: isCurrent ? value : undefined,
    error: isCurrent && error !== undefined ? getErrorText(error) : undefined,
    reason: isCurrent && error !== undefined ? getReason(error) : undefined,
    refetch: reload,
  };
}

/** Calls `act` once, after a few seconds or when a hidden page becomes visible again. Returns a cancel function. */
function scheduleWhenVisible(act: () => void): () => void {
  const check = (): void => {
    if (document.hidden) return;
    end();
    act();
  };
  const timer = setTimeout(check, WATCH_MS);
  const end = (): void => {
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', check);
  };
  document.addEventListener('visibilitychange', check);
  return end;
}

export interface ListResult<T> {
  /** Undefined until the first page has loaded. */
  readonly items: readonly T[] | undefined;
  readonly error: string | undefined;
  /** Undefined if there are no more pages. */
  readonly loadMore: (() => void) | undefined;
  readonly refetch: () => void;
}

const PAGE = 50;

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

interface ListRequest<F, T> {
  /** The response field that holds the items. */
  readonly field: F;
  /** Returns the pagination key for fetching the page after the given item. */
  readonly getKey: (item: T) => string;
  readonly request?: Readonly<Record<string, unknown>>;
}

interface ListState<T> {
  readonly requestKey: string;
  readonly items: readonly T[];
  readonly hasMore: boolean;
  readonly error?: string;
}

/** Fetches a paginated list. */
export function useList<M extends AdminMethod, F extends keyof AdminResponses[M]>(
  method: M,
  { field, getKey, request = {} }: ListRequest<F, ItemOf<AdminResponses[M][F]>>,
): ListResult<ItemOf<AdminResponses[M][F]>> {
  type T = ItemOf<AdminResponses[M][F]>;
  const operator = useAdmin();
  const requestKey = JSON.stringify(request);
  const newest = useRef(requestKey);
  const [known, setKnown] = useState<ListState<T> | undefined>(undefined);
  const load = async (items: readonly T[]): Promise<void> => {
    newest.current = requestKey;
    const last = items.at(-1);
    const after = last === undefined ? {} : { after: getKey(last) };
    const page = { ...request, limit: PAGE, ...after };
    const next = await operator.call(method, page).then(
      (answer): ListState<T> => ({
        requestKey,
        items: [...items, ...(answer[field] as readonly T[])],
        hasMore: (answer as { hasMore?: boolean }).hasMore === true,
      }),
      (error: unknown): ListState<T> => ({
        requestKey,
        items,
        hasMore: false,
        error: getErrorText(error),
      }),
    );
    // A different query may have been sent in the meantime.
    if (newest.current === requestKey) setKnown(next);
  };
  const loadFirst = useRef(load);
  loadFirst.current = load;
  useEffect(() => void loadFirst.current([]), [operator, method, requestKey]);
  const shown = known?.requestKey === requestKey ? known : undefined;
  return {
    items: shown?.items,
    error: shown?.error,
    loadMore: shown?.hasMore === true ? () => void load(shown.items) : undefined,
    refetch: () => void load([]),
  };
}
