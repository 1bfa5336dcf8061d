/** Sends messages as a user or as the system, with the validation and deduplication that apply to clients. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import { getSystemUser, SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import type { Content } from '../../../api/methods/contract.ts';
import { FEATURES } from '../../../api/methods/features.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { prepareSend, type PreparedSend, toCommitResponse } from '../../../api/messages/send.ts';
import { sendTyping } from '../../../api/messages/typing-calls.ts';
import { parseAddress } from '../../../api/methods/address.ts';
import type { PublishDependencies } from '../../../api/runtime/service-send.ts';
import { getCodec, type Fields, type Plain } from '../../../proto/codec.ts';
import type {
  Commit,
  SendTypingResponse,
} from '../../../proto/gen/parley/client/v1/messages_pb.ts';
import type { SendTypingRequest } from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { MediaService } from '../../media/media.ts';
import type { ResolvedUser } from './contract.ts';
import { unknownConversationError, type ConversationStore } from './conversation-store.ts';
import { findMessage } from './pages.ts';
import { deriveRequestId } from './request-rules.ts';
import { reportMediaChange } from '../../../api/media/media-calls.ts';
import {
  checkSend,
  encodeDecidedSend,
  explainVeto,
  needsContentCheck,
  type SendDecision,
} from '../../../api/messages/send-checks.ts';
import { SEND_PATHS, type TokenReach } from '../../../api/messages/send-paths.ts';
import {
  runRoutine,
  type RoutineDependencies,
} from '../../../platform/broker-client/routine-runner.ts';
import { resolveCaller } from '../../../api/methods/caller.ts';

/** Proposes a validated message. Messages to one conversation are stored in the order of these calls. */
type Proposal = () => Promise<Fields<Commit>>;

/** A send whose conversation and users are within the application. */
export interface SendTarget {
  readonly application: ApplicationId;
  readonly to: string;
  /** Undefined for the system. */
  readonly sender: ResolvedUser | undefined;
  readonly idempotencyKey: string;
}

export interface ResolvedSend extends SendTarget {
  readonly body: Content;
}

interface MessageSenderOptions extends Partial<Pick<RoutineDependencies, 'accounts' | 'identity'>> {
  readonly store: ConversationStore;
  readonly context: PublishDependencies['surroundings'];
  readonly media: MediaService;
}

const NO_OUTBOX = { outboxId: '', clientSeq: 0, after: 0 };

export class MessageSender {
  readonly #options: MessageSenderOptions;

  constructor(options: MessageSenderOptions) {
    this.#options = options;
  }

  async prepare(
    { application, to, sender, body, idempotencyKey }: ResolvedSend,
    getReach: () => TokenReach,
  ): Promise<Proposal> {
    const { store, context, media } = this.#options;
    if (body.sealed !== undefined) throw encryptedError();
    const senderId = sender?.userId ?? encodeId('usr', getSystemUser(application));
    const caller = resolveCaller(senderId, ['import']);
    const clientMessageId = deriveRequestId(senderId, idempotencyKey);
    const send = prepareSend({ ...NO_OUTBOX, to, clientMessageId, body }, caller, context);
    if (sender === undefined && body.delete !== undefined) {
      const target = await findMessage(store, send.conversation, send.changes);
      if (target?.senderUserId !== SYSTEM_USER_ID)
        throw badField(
          'body.delete',
          'must name a system message: delete other messages with DeleteMessage',
        );
    }
    // The rejection passes through the log, so that a retry of an accepted message still gets its original response.
    if (sender?.isDisabled === true && !send.isImported)
      return () => this.#commit(send, { veto: 'ACCOUNT_SUSPENDED' });
    const text = body.message?.text?.body;
    if (!needsContentCheck(send)) return () => this.#commit(send, {}, text);
    const path = sender === undefined ? SEND_PATHS.system : SEND_PATHS.serverApi;
    const check = checkSend(send, caller, { path, token: getReach() });
    const decision = await runRoutine(check, { ...this.#options, broker: store, files: media });
    return () => this.#commit(send, decision, text);
  }

  async sendTyping(
    { application, to, sender, idempotencyKey }: SendTarget,
    request: Plain<SendTypingRequest>,
  ): Promise<Fields<SendTypingResponse>> {
    const { store, context } = this.#options;
    if (sender?.isDisabled === true)
      throw new ParleyError(
        'ACCOUNT_SUSPENDED',
        'the sender’s account is disabled: an admin can enable it again',
      );
    const caller = resolveCaller(sender?.userId ?? encodeId('usr', getSystemUser(application)), []);
    const clientMessageId = deriveRequestId(caller.userId, idempotencyKey);
    const update = { ...request, conversationId: to, clientMessageId };
    const routine = sendTyping(update, caller, context, 'idempotencyKey');
    return runRoutine(routine, { broker: store }).catch((thrown: unknown) =>
      this.#rethrow(toParleyError(thrown), parseAddress(to, caller.user, 'to').conversation),
    );
  }

  /** Deletes any message, even if the server does not let users delete theirs. */
  async delete(
    conversation: Uint8Array,
    sequence: number,
    application: ApplicationId,
  ): Promise<void> {
    const { context } = this.#options;
    const body = getCodec(ContentSchema).fromJson({ delete: { target: { sequence } } });
    const request = { ...NO_OUTBOX, to: encodeId('cnv', conversation), clientMessageId: '', body };
    const caller = resolveCaller(encodeId('usr', getSystemUser(application)), []);
    const send = prepareSend(request, caller, { ...context, features: FEATURES });
    await this.#commit(send, {});
  }

  async #commit(
    send: PreparedSend,
    decision: SendDecision,
    text?: string,
  ): Promise<Fields<Commit>> {
    const { store, media } = this.#options;
    const { conversation } = send;
    const command = encodeDecidedSend(send, decision);
    const commit = await store
      .propose(command, text)
      .catch((thrown: unknown) =>
        this.#rethrow(explainVeto(toParleyError(thrown), decision.error), conversation),
      );
    if (send.changes > 0) await runRoutine(reportMediaChange(send), { files: media });
    return toCommitResponse(commit, send);
  }

  /** Rewords the broker's rejection for a backend. */
  async #rethrow(error: ParleyError, conversation: Uint8Array): Promise<never> {
    const { reason } = error;
    if (reason === 'ENCRYPTION_MISMATCH') throw encryptedError();
    if (reason !== 'CONVERSATION_UNKNOWN' && reason !== 'NOT_A_MEMBER') throw error;
    // The broker hides a conversation from non-members. This query fails only if the conversation does not exist.
    if ((await this.#options.store.readDetails(conversation)).deleted)
      throw unknownConversationError();
    throw new ParleyError(
      'NOT_A_MEMBER',
      'the sender is not a member of this conversation: add them with UpsertMembers',
    );
  }
}

function encryptedError(): ParleyError {
  return new ParleyError(
    'ENCRYPTION_MISMATCH',
    'a backend has no encryption keys, so it cannot send to an end-to-end encrypted conversation: send from a client',
  );
}
