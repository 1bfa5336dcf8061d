/**
 * Multi-step work, such as a call or a resume, written as a generator that yields requests (`RoutineRequest` values) and receives
 * their results. It does not need promises: `RoutineRunner` executes the requests, and a test can supply the results
 * manually. A failed request is thrown into the routine as a ParleyError.
 */
import type { AccountState } from '../../core/rules/account-state.ts';
import type { UserId } from '../../core/ids.ts';
import type { IndexedName } from '../../core/rules/indexed-name.ts';
import type { QueryMethod } from '../../core/wire/query.ts';
import type { Fields, Plain, Shallow } from '../../proto/codec.ts';
import type { Candidates, IndexQuery } from './search-parts.ts';
import type { Caller, Commit } from '../methods/caller.ts';
import type { Queries } from '../../proto/queries.ts';
import type { MediaOperations } from './media-operations.ts';
import type { RequestOf, ResponseOf } from '../methods/method-names.ts';
import type { IdentityMethod } from '../methods/method-table.ts';
import type { Content, VisiblePresence } from '../methods/contract.ts';
import type { ChannelOperations } from './channel-operations.ts';
import type { Outreach, Standing } from '../validation/spam-limits.ts';

/** How much of a response is decoded: all of it, only the outermost message, or nothing. */
export type DecodeMode = 'whole' | 'opened' | 'bytes';

export type RoutineRequest =
  /** Sent to the store that owns `key`. */
  | ({
      readonly ask: 'query';
      readonly read: DecodeMode;
      readonly request: object;
    } & Omit<Query<QueryMethod>, 'request'>)
  | { readonly ask: 'command'; readonly bytes: Uint8Array }
  /** Returns the subset of `users` who block the caller. `blocked` includes those whom the caller blocks. */
  | {
      readonly ask: 'blocked' | 'blockers';
      readonly users: readonly Uint8Array[];
      readonly caller: Caller;
    }
  /** Counts an invitation lookup against the client address's rate limit. Fails with RATE_LIMITED if the limit is exceeded. */
  | { readonly ask: 'invite-lookup' }
  /** Counts key package claims against the caller's rate limit. Fails with RATE_LIMITED if the limit is exceeded. */
  | { readonly ask: 'claim'; readonly count: number; readonly caller: Caller }
  /** Ends the sessions of any of these users who are guests. */
  | { readonly ask: 'end-guests'; readonly users: readonly Uint8Array[] }
  /** Completes when most of the pushed data has been sent to the client. Fails if the client has disconnected. */
  | { readonly ask: 'space' }
  /** Returns whether the account may act. The result is never cached. */
  | { readonly ask: 'account-state'; readonly userId: string }
  /** Returns whether the sign-up link into this group invitation has been revoked, or undefined if there is none. */
  | { readonly ask: 'signup-revoked'; readonly groupCode: string }
  /** Returns the subset of `users` whose accounts an application manages. */
  | { readonly ask: 'app-users'; readonly users: readonly Uint8Array[] }
  /** Returns each user's names, including those that the caller must not see. */
  | { readonly ask: 'names'; readonly userIds: readonly UserId[] }
  /** Returns the user's current role in their application. */
  | { readonly ask: 'app-role'; readonly user: Uint8Array }
  | { readonly ask: 'unknown-users'; readonly users: readonly Uint8Array[] }
  | {
      readonly ask: 'identity';
      readonly method: IdentityMethod;
      readonly caller: Caller | undefined;
      readonly request: object;
    }
  /**
   * Returns the current presence of the users that the caller is allowed to see. The caller's own status is read from
   * their account.
   */
  | { readonly ask: 'presence'; readonly users: readonly Uint8Array[]; readonly caller: Caller }
  | { readonly ask: 'set-status'; readonly status: string; readonly caller: Caller }
  /** Returns the conversation parts that may contain the search terms (SearchPort in ports.ts). */
  | { readonly ask: 'search'; readonly wanted: IndexQuery }
  /** Lets other work run before a search continues. Fails with RATE_LIMITED if the user searches too much. */
  | { readonly ask: 'search-turn'; readonly userId: string; readonly entitiesRead: number }
  /** Returns an MlsForm for each of these MLSMessages. */
  | { readonly ask: 'mls-forms'; readonly messages: readonly Uint8Array[] }
  /** Returns a Verdict from the operator's rules. */
  | { readonly ask: 'moderate'; readonly message: ModeratedMessage }
  /** Calls a MediaPort method (ports.ts). */
  | {
      readonly ask: 'media';
      readonly call: keyof MediaOperations;
      readonly args: readonly unknown[];
    }
  | { readonly ask: 'channels'; readonly call: keyof ChannelOperations; readonly argument: unknown }
  /** Calls the SpamLedger. */
  | { readonly ask: 'outreach'; readonly userId: string; readonly outreach: Outreach }
  /** Returns the subset of `users` who list the caller as a friend. */
  | { readonly ask: 'friends'; readonly users: readonly Uint8Array[]; readonly caller: Caller }
  /** Returns the result of a check that the routine's caller supplied. */
  | { readonly ask: 'check'; readonly run: () => Promise<boolean> }
  | { readonly ask: 'button-press'; readonly press: SystemButtonPress }
  | { readonly ask: 'report'; readonly matter: ReportSubject; readonly caller: Caller };

/** A member's press of a button in a system message. */
export interface SystemButtonPress {
  readonly conversationId: string;
  readonly sequence: number;
  readonly userId: string;
  readonly buttonId: string;
  readonly label: string;
  readonly requestId: string;
}

/** The item being reported, including the current state of the messages. */
export interface ReportSubject {
  readonly requestId: string;
  readonly userId: string;
  readonly conversationId: string;
  readonly messages: readonly {
    readonly sequence: number;
    readonly timeMs: number;
    readonly text: string;
    readonly shown?: DisclosedContent;
  }[];
  readonly text: string;
}

/** The content of an encrypted message as disclosed by a reader's device, and the context that its encryption was bound to. */
export interface DisclosedContent {
  readonly bound: string;
  readonly content: Uint8Array;
  readonly signature: Uint8Array;
}

/** Content from a user or an incoming webhook, as presented to the send hook. */
export interface ModeratedMessage {
  readonly kind:
    | 'message'
    | 'edit'
    | 'reaction'
    | 'encrypted'
    | 'conversation'
    | 'profile'
    | 'file'
    | 'emoji'
    | 'webhook';
  /** Empty for a new group, and for content outside a conversation. */
  readonly conversationId: string;
  readonly senderUserId: string;
  /** The other user of a direct conversation. A gateway knows it only from a `direct:` address. */
  readonly receiverUserId?: string;
  /** The values that a call other than a send sets. */
  readonly fields?: Readonly<Record<string, string>>;
  /** The sender's UUID for the message. A retry with the same UUID is the same message. */
  readonly clientMessageId: string;
  readonly text: string;
  /** The text shown by clients that do not support this kind of message. */
  readonly fallback: string;
  readonly body: Partial<Pick<Content, 'message' | 'reaction'>>;
  /** The targets of links in the text. */
  readonly links: readonly string[];
  /** The link preview. */
  readonly card?: { readonly url: string; readonly title: string; readonly description: string };
  readonly attachments: readonly { readonly name: string; readonly mimeType: string }[];
}

/** `commit` means a commit that is wrapped in a PublicMessage and has an update path, and therefore produces a new secret. */
export type MlsForm = 'commit' | 'welcome' | 'other';

/** `later` means that the rules service is unreachable. Messages cannot be sent until it is available again. */
export type Verdict =
  | { readonly is: 'allow' }
  | { readonly is: 'refuse'; readonly text: string }
  | { readonly is: 'change'; readonly text: string }
  | { readonly is: 'later'; readonly retryAfterMs: number };

/** Requests that are yielded together run concurrently, and their results are returned in the same order. */
export type Routine<T> = Generator<readonly RoutineRequest[], T, readonly unknown[]>;

/** The result types of the requests whose results do not depend on a method. */
interface Results {
  command: Commit;
  check: boolean;
  blocked: readonly Uint8Array[];
  blockers: readonly Uint8Array[];
  'account-state': AccountState;
  'signup-revoked': boolean | undefined;
  'unknown-users': readonly Uint8Array[];
  friends: readonly Uint8Array[];
  'app-users': readonly Uint8Array[];
  names: readonly (IndexedName | undefined)[];
  'app-role': string | undefined;
  presence: readonly VisiblePresence[];
  'set-status': Fields<ResponseOf<'Presence.Set'>>;
  search: Candidates;
  'mls-forms': readonly MlsForm[];
  moderate: Verdict;
  outreach: Standing;
  report: Fields<ResponseOf<'Reports.Create'>>;
}

export interface Query<M extends QueryMethod> {
  readonly method: M;
  readonly key: Uint8Array;
  readonly caller: Caller;
  readonly request: Fields<Queries[M]['request']> & object;
}

export type QueryResponse<M extends QueryMethod> = Plain<Queries[M]['response']>;

/** The identity service omits fields that have no value. */
type IdentityResponse<M extends IdentityMethod> = Partial<ResponseOf<M>>;

// A generator has one type for all the results that it receives, so these two functions assert the type. The exported
// functions derive it from the request.
function* yieldOne<T>(request: RoutineRequest): Routine<T> {
  return (yield [request])[0] as T;
}

function* yieldAll<T>(requests: readonly RoutineRequest[]): Routine<readonly T[]> {
  return (yield requests) as readonly T[];
}

export function perform<R extends Extract<RoutineRequest, { ask: keyof Results }>>(
  request: R,
): Routine<Results[R['ask']]> {
  return yieldOne(request);
}

/** Runs a query and decodes its response. */
export function query<M extends QueryMethod>(question: Query<M>): Routine<QueryResponse<M>> {
  return yieldOne({ ask: 'query', read: 'whole', ...question });
}

/** Runs the queries concurrently. */
export function queryAll<M extends QueryMethod>(
  questions: readonly Query<M>[],
): Routine<readonly QueryResponse<M>[]> {
  return yieldAll(questions.map((question) => ({ ask: 'query', read: 'whole', ...question })));
}

/** Runs a query whose response is mostly forwarded. Nested messages stay encoded. */
export function shallowQuery<M extends QueryMethod>(
  question: Query<M>,
): Routine<Shallow<Queries[M]['response']>> {
  return yieldOne({ ask: 'query', read: 'opened', ...question });
}

/** Runs a query whose response is forwarded to the caller unchanged. */
export function rawQuery<M extends QueryMethod>(question: Query<M>): Routine<Uint8Array> {
  return yieldOne({ ask: 'query', read: 'bytes', ...question });
}

export function runCommand(bytes: Uint8Array): Routine<Commit> {
  return perform({ ask: 'command', bytes });
}

export function callIdentity<M extends IdentityMethod>(
  method: M,
  request: RequestOf<M> & object,
  caller: Caller | undefined,
): Routine<IdentityResponse<M>> {
  return yieldOne({ ask: 'identity', method, caller, request });
}

/** Runs the calls concurrently. */
export function callIdentityAll<M extends IdentityMethod>(
  method: M,
  requests: readonly (RequestOf<M> & object)[],
  caller: Caller,
): Routine<readonly IdentityResponse<M>[]> {
  return yieldAll(requests.map((request) => ({ ask: 'identity', method, caller, request })));
}

/** Called between two pushed pages. Waits until a slow client has read most of the first page. */
export function* waitForSpace(): Routine<void> {
  yield [{ ask: 'space' }];
}

export function* findUnknownUsers(users: readonly Uint8Array[]): Routine<readonly Uint8Array[]> {
  if (users.length === 0) return [];
  return yield* perform({ ask: 'unknown-users', users });
}

export function* isAppUser({ user }: Caller): Routine<boolean> {
  return (yield* perform({ ask: 'app-users', users: [user] })).length > 0;
}

export function callChannels<C extends keyof ChannelOperations>(
  call: C,
  argument: Parameters<ChannelOperations[C]>[0],
): Routine<Awaited<ReturnType<ChannelOperations[C]>>> {
  return yieldOne({ ask: 'channels', call, argument });
}

export function callMedia<C extends keyof MediaOperations>(
  call: C,
  ...args: Parameters<MediaOperations[C]>
): Routine<Awaited<ReturnType<MediaOperations[C]>>> {
  return yieldOne({ ask: 'media', call, args });
}
