/** The handlers for sending and reading messages and their files. */
import { ParleyError } from '../../../core/errors.ts';
import { listMessageUsers } from '../../../core/rules/message-users.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type {
  SendMessageRequest,
  SendResult,
} from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { BackendFiles } from './backend-files.ts';
import type { ResolvedUser, ServerCallContext, ServerHandlers } from './contract.ts';
import type { ConversationAccess } from './conversation-access.ts';
import type { ConversationStore } from './conversation-store.ts';
import type { MessageSender } from './message-sender.ts';
import { findMessage, readHistoryPage, readThreadPage } from './pages.ts';
import { checkBatch, PARLEY_PREFIX, toFailedItem } from './request-rules.ts';
import { formatUsers, loadUsers, type UserLookup } from './request-targets.ts';
import { listSendUsers, resolveSend, resolveTarget } from './send-request.ts';
import type { SenderCache } from './sender-cache.ts';
import { mapChunks, mapInSlices } from '../../../platform/system/time-slices.ts';
import type { UserDirectory } from './user-directory.ts';

interface MessageDependencies {
  readonly access: ConversationAccess;
  readonly files: BackendFiles;
  readonly store: ConversationStore;
  readonly sender: MessageSender;
  readonly typists: SenderCache;
  readonly users: UserDirectory;
}

const PLAIN_SENDS_AT_ONCE = 256;

export function createMessageHandlers(deps: MessageDependencies) {
  const { store, access, files, users } = deps;
  const parties = { resolve: users.resolveForSend.bind(users) };
  return {
    async sendMessage(request, call) {
      const lookUp = await loadUsers(parties, listSendUsers(request, call), call);
      const propose = await prepareMessage(deps, request, lookUp, call);
      return propose();
    },
    async batchSendMessages({ messages }, call) {
      checkBatch(messages, 'messages');
      const references = await mapInSlices(messages, (request) => listSendUsers(request, call));
      const lookUp = await loadUsers(parties, references.flat(), call);
      const results = await mapChunks(
        messages,
        async (chunk): Promise<Fields<SendResult>[]> => {
          // Validation can finish in any order, so nothing is proposed until the whole chunk is ready.
          const prepared = await prepareChunk(chunk, (request) =>
            prepareMessage(deps, request, lookUp, call),
          );
          const sent = prepared.map(async (item) =>
            item.status === 'rejected'
              ? toFailedItem(item.reason)
              : item.value().then((commit) => ({ commit }), toFailedItem),
          );
          return Promise.all(sent);
        },
        {
          isLastStep: true,
          ...(messages.every(isPlainSend) && { aloneItemsMax: PLAIN_SENDS_AT_ONCE }),
        },
      );
      return { results };
    },
    async sendTyping(request, call) {
      if (request.sender !== '') call.requireScope('act_as');
      const references = [request.sender, request.recipient].filter((user) => user !== '');
      const resolve = (chunk: readonly string[]): Promise<ResolvedUser[]> =>
        Promise.all(chunk.map((user) => deps.typists.resolve(call.application, user)));
      const lookUp = await loadUsers({ resolve }, references, call);
      return deps.sender.sendTyping(await resolveTarget(request, lookUp, access, call), request);
    },
    async listMessages(request, call) {
      if (request.before !== undefined && request.after !== undefined)
        throw badField('before', 'cannot be combined with after');
      const raw = await access.resolve(request.conversation, call);
      const page = await readHistoryPage(store, raw, request);
      const named = page.messages.flatMap(listMessageUsers);
      return { ...page, users: await formatUsers(users, named, call) };
    },
    async getMessage({ conversation, sequence }, call) {
      if (sequence < 1) throw badField('sequence', 'must be at least 1');
      const message = await findMessage(store, await access.resolve(conversation, call), sequence);
      if (message === undefined)
        throw new ParleyError('MESSAGE_UNKNOWN', 'message not found: check the sequence');
      return { message, users: await formatUsers(users, listMessageUsers(message), call) };
    },
    async getThread(request, call) {
      if (request.root < 1) throw badField('root', 'must be at least 1');
      const raw = await access.resolve(request.conversation, call);
      const page = await readThreadPage(store, raw, request);
      const named = [page.root ?? [], page.replies].flat().flatMap(listMessageUsers);
      return { ...page, users: await formatUsers(users, named, call) };
    },
    uploadFile: (request, call) => files.upload(request, call),
    getFile: (request, call) => files.get(request, call),
  } satisfies Partial<ServerHandlers>;
}

/** Other sends can query the database, whose queue the large chunks of concurrent batches would fill. */
function isPlainSend({ sender, conversation, markdown, body }: Plain<SendMessageRequest>): boolean {
  // Converting a large chunk would hold the thread.
  if (markdown !== '') return false;
  if (sender === '' && conversation.startsWith(PARLEY_PREFIX)) return false;
  return (
    body === undefined || (body.message?.attachments.length === 0 && body.message.forwardOf === '')
  );
}

/** Preparing a message converts its Markdown, so other callers get a turn between such messages. */
async function prepareChunk<T>(
  chunk: readonly Plain<SendMessageRequest>[],
  prepare: (request: Plain<SendMessageRequest>) => Promise<T>,
): Promise<PromiseSettledResult<T>[]> {
  if (chunk.every(({ markdown }) => markdown === '')) return Promise.allSettled(chunk.map(prepare));
  // A rejection needs its handler before the next pause.
  const started = await mapInSlices(chunk, (request) => Promise.allSettled([prepare(request)]));
  return (await Promise.all(started)).flat();
}

async function prepareMessage(
  { access, files, sender }: MessageDependencies,
  request: Plain<SendMessageRequest>,
  lookUp: UserLookup,
  call: ServerCallContext,
): ReturnType<MessageSender['prepare']> {
  const resolved = await resolveSend(request, lookUp, access, call);
  return sender.prepare(resolved, () => ({
    canReadMessages: call.hasScope('messages:read'),
    hasConversation: async (raw) => (await access.find(raw, call.application)) !== undefined,
    files: files.getAccess(resolved.sender, call),
  }));
}
