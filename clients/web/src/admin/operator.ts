/** Calls admin.v1 with the current access token. If a call requires a fresh sign-in, it prompts the user and then continues. */
import type { Auth } from '@parley/sdk/auth';
import { createContext, useCallback, useContext, useEffect, useRef, useState } from 'react';
import { reasonOf, sentenceOf } from '../text/reason-text.ts';
import { say } from './say.ts';

const SERVICE = '/parley.admin.v1.AdminService/';
const DEADLINE_MS = 30_000;
/** This polling rate is well below an account's rate limit. The audit log records identical reads only once every ten minutes. */
const WATCH_MS = 4000;

/** A server rejection with the server's own message, which states the cause and what to do. */
export class Refusal extends Error {
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}

export class Operator {
  readonly #auth: Pick<Auth, 'credential'>;
  readonly #signInAgain: () => Promise<void>;

  /** `signInAgain` rejects if the user declines. */
  constructor(auth: Pick<Auth, 'credential'>, signInAgain: () => Promise<void>) {
    this.#auth = auth;
    this.#signInAgain = signInAgain;
  }

  async call<T>(method: string, request: object = {}): Promise<T> {
    try {
      return await this.#call<T>(method, request, 'start');
    } catch (error) {
      const reason = reasonOf(error);
      if (reason === 'TOKEN_EXPIRED' || reason === 'TOKEN_INVALID')
        return this.#call<T>(method, request, 'refused');
      if (reason !== 'STEP_UP_REQUIRED') throw error;
      await this.#signInAgain();
      return this.#call<T>(method, request, 'start');
    }
  }

  async #call<T>(method: string, request: object, why: 'start' | 'refused'): Promise<T> {
    const { token } = await this.#auth.credential(why);
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const body = JSON.stringify(request);
    const signal = AbortSignal.timeout(DEADLINE_MS);
    const response = await fetch(SERVICE + method, { method: 'POST', headers, body, signal }).catch(
      () => undefined,
    );
    const answer: unknown = await response?.json().catch(() => undefined);
    if (response?.ok === true && isObject(answer)) return answer as T;
    throw refusalIn(answer);
  }
}

function refusalIn(answer: unknown): Refusal {
  const told = isObject(answer) ? answer : {};
  const { reason, message } = told;
  return new Refusal(
    typeof reason === 'string' ? reason : 'BACKEND_UNAVAILABLE',
    typeof message === 'string' ? message.replace(/^[A-Z][A-Z_]+: /, '') : '',
  );
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

const OperatorContext = createContext<Operator | undefined>(undefined);
export const OperatorProvider = OperatorContext.Provider;

export function useOperator(): Operator {
  const operator = useContext(OperatorContext);
  if (operator === undefined)
    throw new TypeError('this component must be inside the admin console');
  return operator;
}

/** For an operator, the server's own message is more informative than the generic one. */
export function troubleOf(error: unknown): string {
  if (reasonOf(error) === 'ROLE_REQUIRED') return `${say.noAdmin} ${say.noAdminMore}`;
  if (error instanceof Refusal && error.message !== '') return error.message;
  return sentenceOf(reasonOf(error) ?? 'BACKEND_UNAVAILABLE');
}

export interface Asked<T> {
  readonly answer: T | undefined;
  readonly trouble: string | undefined;
  readonly again: () => void;
}

export const ALWAYS = (): boolean => true;

/**
 * Runs a query whose response is shown on the page. If `mayChange` is
 * given, the query is repeated every few seconds while the page is visible, as long as the last attempt failed or
 * `mayChange` returned true for the last response.
 */
export function useAnswer<T>(
  method: string,
  request: object | undefined = {},
  mayChange?: (answer: T) => boolean,
): Asked<T> {
  const operator = useOperator();
  const asked = request === undefined ? undefined : JSON.stringify(request);
  const [told, setTold] = useState<{ asked?: string; answer?: T; trouble?: string }>({});
  const [turn, setTurn] = useState(0);
  useEffect(() => {
    if (asked === undefined) return undefined;
    let isGone = false;
    operator.call<T>(method, JSON.parse(asked) as object).then(
      (answer) => !isGone && setTold({ asked, answer }),
      (error: unknown) => !isGone && setTold({ asked, trouble: troubleOf(error) }),
    );
    return () => {
      isGone = true;
    };
  }, [operator, method, asked, turn]);
  const again = useCallback(() => setTurn((now) => now + 1), []);
  const isOfThis = told.asked === asked && asked !== undefined;
  const isWatched =
    isOfThis && mayChange !== undefined && (told.answer === undefined || mayChange(told.answer));
  // The timer starts when a response arrives, so that requests do not pile up on a slow server.
  useEffect(() => (isWatched ? soonIfSeen(again) : undefined), [isWatched, told, again]);
  return {
    answer: isOfThis ? told.answer : undefined,
    trouble: isOfThis ? told.trouble : undefined,
    again,
  };
}

/** Calls `act` once, after a few seconds or when a hidden page becomes visible again. Returns a cancel function. */
function soonIfSeen(act: () => void): () => void {
  const look = (): void => {
    if (document.hidden) return;
    end();
    act();
  };
  const timer = setTimeout(look, WATCH_MS);
  const end = (): void => {
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', look);
  };
  document.addEventListener('visibilitychange', look);
  return end;
}

export interface Listed<T> {
  /** Undefined until the first page has loaded. */
  readonly items: readonly T[] | undefined;
  readonly trouble: string | undefined;
  /** Undefined if there are no more pages. */
  readonly more: (() => void) | undefined;
  readonly again: () => void;
}

const PAGE = 50;

interface ListRequest<T> {
  /** The response field that holds the items. */
  readonly field: string;
  /** Returns the key for requesting the page that follows an item. */
  readonly keyOf: (item: T) => string;
  readonly request?: Readonly<Record<string, unknown>>;
}

interface Known<T> {
  readonly asked: string;
  readonly items: readonly T[];
  readonly hasMore: boolean;
  readonly trouble?: string;
}

/** Fetches a paginated list. */
export function useList<T>(
  method: string,
  { field, keyOf, request = {} }: ListRequest<T>,
): Listed<T> {
  const operator = useOperator();
  const asked = JSON.stringify(request);
  const newest = useRef(asked);
  const [known, setKnown] = useState<Known<T> | undefined>(undefined);
  const load = async (items: readonly T[]): Promise<void> => {
    newest.current = asked;
    const last = items.at(-1);
    const after = last === undefined ? {} : { after: keyOf(last) };
    const page = { ...request, limit: PAGE, ...after };
    const next = await operator.call<Readonly<Record<string, unknown>>>(method, page).then(
      (answer): Known<T> => ({
        asked,
        items: [...items, ...((answer[field] ?? []) as readonly T[])],
        hasMore: answer['hasMore'] === true,
      }),
      (error: unknown): Known<T> => ({ asked, items, hasMore: false, trouble: troubleOf(error) }),
    );
    // A different query may have been sent in the meantime.
    if (newest.current === asked) setKnown(next);
  };
  const loadFirst = useRef(load);
  loadFirst.current = load;
  useEffect(() => void loadFirst.current([]), [operator, method, asked]);
  const shown = known?.asked === asked ? known : undefined;
  return {
    items: shown?.items,
    trouble: shown?.trouble,
    more: shown?.hasMore === true ? () => void load(shown.items) : undefined,
    again: () => void load([]),
  };
}
