/** The effect of the `Idempotency-Key` and `If-Match` headers in each method of the server-side API. */
import { hash } from 'node:crypto';
import type { DescMethod, MessageShape } from '@bufbuild/protobuf';
import { KEY_LENGTH_MAX } from '../../core/rules/field-limits.ts';
import { invariant } from '../../core/invariant.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  BatchSendMessagesRequest,
  ServerService,
} from '../../proto/gen/parley/server/v1/server_pb.ts';
import { parseEtags } from '../validation/etags.ts';
import { badField } from '../validation/field-errors.ts';

/** A header that the call does not have is undefined. */
export interface SafetyHeaders {
  readonly idempotencyKey?: string | undefined;
  readonly ifMatch?: string | undefined;
}

type Methods = typeof ServerService.method;

interface HeaderRule {
  /**
   * - `stored`: the response is stored in PostgreSQL, which the write needs anyway, and returned to a retry.
   * - `message`, `messages`: the broker deduplicates each message, which also works without PostgreSQL. The media
   *   service deduplicates an upload.
   * - `session`: a retry gets the same session. Stored tokens could expire before they are replayed.
   * - `read`: the call stores nothing.
   */
  readonly key: 'stored' | 'message' | 'messages' | 'session' | 'read';
  /**
   * - `request`: the header sets the `ifMatch` field, which the handler checks atomically with its write.
   * - `response`: the header is compared with the `etag` that the call read.
   * - `items`, `none`: the header is rejected, because each item has its own version or there is no version.
   */
  readonly condition: 'request' | 'response' | 'items' | 'none';
}

const READ = { key: 'read', condition: 'none' } as const;
const VERSIONED_READ = { key: 'read', condition: 'response' } as const;
const WRITE = { key: 'stored', condition: 'none' } as const;
const VERSIONED_WRITE = { key: 'stored', condition: 'request' } as const;

const HEADER_RULES: Readonly<Record<string, HeaderRule>> = {
  getApplication: VERSIONED_READ,
  updateApplication: VERSIONED_WRITE,
  testPushCredentials: WRITE,
  upsertUser: VERSIONED_WRITE,
  batchUpsertUsers: { key: 'stored', condition: 'items' },
  getUser: VERSIONED_READ,
  batchGetUsers: READ,
  listUsers: READ,
  deleteUser: VERSIONED_WRITE,
  batchDeleteUsers: WRITE,
  issueTokens: { key: 'session', condition: 'none' },
  batchIssueTokens: { key: 'session', condition: 'none' },
  revokeTokens: WRITE,
  upsertConversation: VERSIONED_WRITE,
  batchUpsertConversations: { key: 'stored', condition: 'items' },
  listConversations: READ,
  searchMessages: READ,
  getConversation: VERSIONED_READ,
  closeConversation: VERSIONED_WRITE,
  reopenConversation: VERSIONED_WRITE,
  deleteConversation: VERSIONED_WRITE,
  createDirectConversation: WRITE,
  listMembers: READ,
  upsertMembers: VERSIONED_WRITE,
  removeMembers: VERSIONED_WRITE,
  sendMessage: { key: 'message', condition: 'none' },
  batchSendMessages: { key: 'messages', condition: 'none' },
  sendTyping: READ,
  listMessages: READ,
  getUnreadCounts: READ,
  getMessage: READ,
  getThread: READ,
  markRead: WRITE,
  uploadFile: { key: 'message', condition: 'none' },
  getFile: READ,
  deleteMessage: WRITE,
  banMember: VERSIONED_WRITE,
  unbanMember: VERSIONED_WRITE,
  muteMember: VERSIONED_WRITE,
  unmuteMember: VERSIONED_WRITE,
  listRestrictions: READ,
  createWebhook: WRITE,
  listWebhooks: READ,
  deleteWebhook: WRITE,
  testWebhook: WRITE,
  rotateWebhook: WRITE,
  resumeWebhook: WRITE,
  replayWebhook: WRITE,
} satisfies {
  readonly [N in keyof Methods]: HeaderRule & {
    readonly condition: 'ifMatch' extends keyof MessageShape<Methods[N]['input']>
      ? 'request'
      : Exclude<HeaderRule['condition'], 'request'>;
  };
};

export function getHeaderRule({ localName }: DescMethod): HeaderRule {
  const rule = HEADER_RULES[localName];
  invariant(rule !== undefined, 'server-headers.method-has-rule');
  return rule;
}

export function readSafetyHeaders(
  headers: Readonly<Record<string, string | undefined>>,
): SafetyHeaders {
  return { idempotencyKey: headers['idempotency-key'], ifMatch: headers['if-match'] };
}

/** Returns the decoded request with the fields that the headers set. Throws BAD_FIELD for a header that cannot apply. */
export function applySafetyHeaders(
  method: DescMethod,
  request: object,
  { idempotencyKey = '', ifMatch }: SafetyHeaders,
): object {
  const keyed = idempotencyKey === '' ? request : applyKey(method, request, idempotencyKey);
  return ifMatch === undefined ? keyed : applyCondition(method, keyed, ifMatch);
}

/** A message's own key takes precedence, because an interceptor may add the header to every call. */
function applyKey(method: DescMethod, request: object, idempotencyKey: string): object {
  const { key } = getHeaderRule(method);
  if (key === 'message' && Reflect.get(request, 'idempotencyKey') === '') {
    if (idempotencyKey.length > KEY_LENGTH_MAX)
      throw badField('Idempotency-Key', `must have 1 to ${KEY_LENGTH_MAX} characters`);
    return { ...request, idempotencyKey };
  }
  if (key !== 'messages') return request;
  const prefix = hash('sha256', idempotencyKey, 'base64');
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only BatchSendMessages has this rule
  const { messages } = request as Plain<BatchSendMessagesRequest>;
  return {
    ...request,
    messages: messages.map((message, i) => ({
      ...message,
      idempotencyKey: message.idempotencyKey || prefix + i,
    })),
  };
}

function applyCondition(method: DescMethod, request: object, ifMatch: string): object {
  const { condition } = getHeaderRule(method);
  if (condition === 'response') return request;
  if (condition === 'items')
    throw badField('If-Match', 'cannot apply to a whole batch: set ifMatch on each item instead');
  if (condition === 'none') throw unsupportedConditionError(method);
  checkSameCondition(request, ifMatch);
  // An empty header matches no version, but an empty field would make the write unconditional.
  return { ...request, ifMatch: ifMatch || '""' };
}

export function checkSameCondition(request: object, header: string): void {
  const field = String(Reflect.get(request, 'ifMatch'));
  if (field !== '' && parseEtags(field).join() !== parseEtags(header).join())
    throw badField('ifMatch', 'differs between the If-Match header and the body: set only one');
}

export function unsupportedConditionError({ name }: DescMethod): Error {
  return badField(
    'If-Match',
    `is not supported by ${name}, which has no ETag to compare: remove the header`,
  );
}
