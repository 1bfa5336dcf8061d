/**
 * Handles user interactions with bots other than messages, namely button presses and hidden commands. The bot is
 * notified through an event row in its note-to-self conversation. That way, the event is delivered in order and exactly
 * once over any of the bot's connections, and is queued while the bot is offline. A press on a system message
 * becomes an event for the application's backend instead.
 */
import { ParleyError } from '../../core/errors.ts';
import { decodeUuid, encodeUuid, parseId } from '../../core/ids.ts';
import { formatCommand, parseCommand } from '../../core/portable/messages/bot-command.ts';
import { SYSTEM_USER_ID } from '../../core/rules/system-user.ts';
import type { Plain } from '../../proto/codec.ts';
import type { PressRequest, RunRequest } from '../../proto/gen/parley/client/v1/bots_pb.ts';
import { requireUnmuted } from '../conversations/muted-members.ts';
import { requireOpenMembership } from '../conversations/participation.ts';
import { parseAddress, type Address } from '../methods/address.ts';
import { EVENTS } from '../roles/bots.ts';
import { isManager } from '../roles/server-admins.ts';
import { readConversation } from '../routines/read-conversation.ts';
import { type Caller, ANONYMOUS } from '../methods/caller.ts';
import type { Content, GatewayContext } from '../methods/contract.ts';
import { isEncrypted } from '../encryption/encryption-rules.ts';
import { FEATURES } from '../methods/features.ts';
import { scopeRequestId } from '../methods/request-id.ts';
import { badField } from '../validation/field-errors.ts';
import { checkFields } from '../validation/field-rule.ts';
import { REQUEST_RULES } from '../validation/request-rules.ts';
import {
  callIdentity,
  perform,
  runCommand,
  rawQuery,
  query,
  type Routine,
} from '../routines/routine.ts';
import { explainVeto, toVeto } from '../messages/send-checks.ts';
import { prepareSend } from '../messages/send.ts';
import type { Handlers, Reply } from '../routines/handler.ts';

type Event = NonNullable<NonNullable<Content['message']>['event']>;

interface BotNotification {
  readonly bot: string;
  readonly event: Event;
  /** Fallback text for clients that do not support events. */
  readonly words: string;
  readonly requestId: string;
}

/** A bot that is offline for longer than this misses the event. */
const EVENT_LIFE_MS = 7 * 24 * 3_600_000;
const DENIALS: ReadonlySet<string> = new Set(['CONVERSATION_CLOSED', 'ROLE_REQUIRED']);

export const BOT_HANDLERS = {
  'Bots.Press': pressButton,
  'Bots.Run': runBotCommand,
} satisfies Partial<Handlers>;

function* pressButton(
  request: Plain<PressRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Bots.Press'>> {
  const { sequence, buttonId, requestId } = request;
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  const { conversation: key, conversationId } = address;
  const { messages } = yield* query({
    method: 'Messages.List',
    key,
    caller,
    request: { conversationId, sequence },
  });
  const [message] = messages;
  if (message === undefined) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
  const buttons = message.content?.message?.buttons.flatMap((row) => row.buttons) ?? [];
  const button = buttons.find(({ id }) => id === buttonId);
  if (button === undefined)
    throw badField('buttonId', 'does not match a current button of this message');
  if (message.senderUserId === SYSTEM_USER_ID) {
    // A backend can offer buttons such as "Reopen" in a conversation that it has closed.
    yield* requireUnmuted(conversationId, caller, context.wallMs());
    const uuid = requestId === '' ? context.newUuid() : decodeUuid(requestId);
    if (uuid === undefined)
      throw new ParleyError('BAD_ID', 'requestId must be a UUID', { field: 'requestId' });
    const press = {
      conversationId,
      sequence,
      userId: caller.userId,
      buttonId,
      label: button.label,
      requestId: encodeUuid(uuid),
    };
    yield [{ ask: 'button-press', press }];
    return { response: {}, replayed: false };
  }
  const event: Event = { kind: 'press', userId: caller.userId, conversationId, sequence, buttonId };
  const notification = { bot: message.senderUserId, event, words: button.label, requestId };
  yield* notifyBot(notification, { address, caller, surroundings: context });
  return { response: {}, replayed: false };
}

function* runBotCommand(
  request: Plain<RunRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Bots.Run'>> {
  const { userId, text, requestId } = request;
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  checkFields(request, REQUEST_RULES.RunRequest);
  const typed = parseCommand(text);
  if (typed === undefined) throw badField('text', 'must start with / and a command name');
  const { conversation: key, conversationId } = address;
  if (yield* isEncrypted(key, caller))
    throw new ParleyError('ENCRYPTION_MISMATCH', 'a hidden command would be stored unencrypted');
  const { kind, username, commands = [] } = yield* callIdentity('Users.Get', { userId }, caller);
  if (kind !== 'bot' || !commands.some((one) => one.name === typed.name && one.hidden))
    throw badField('text', 'is not a hidden command of this bot');
  const event: Event = {
    ...{ kind: 'command', userId: caller.userId, conversationId },
    ...{ sequence: 0, buttonId: '' },
  };
  yield* notifyBot(
    { bot: userId, event, words: formatCommand(typed, username), requestId },
    { address, caller, surroundings: context },
  );
  return { response: {}, replayed: false };
}

interface CallContext {
  readonly address: Address;
  readonly caller: Caller;
  readonly surroundings: GatewayContext;
}

/**
 * Slow mode does not apply, because neither action posts a message. The readers of an announcement channel can press
 * its buttons, as they can vote, but a command needs the right to write.
 */
function* authorizeAction(
  kind: string,
  { address, caller, surroundings: context }: CallContext,
): Routine<void> {
  const conversation = yield* readConversation(address.conversation, caller);
  requireOpenMembership(conversation);
  yield* requireUnmuted(address.conversationId, caller, context.wallMs());
  if (kind === 'command' && conversation.settings?.send === 'admins' && !isManager(conversation))
    throw new ParleyError('ROLE_REQUIRED', 'only owners and admins can run commands here');
}

function* findDenial(kind: string, call: CallContext): Routine<ParleyError | undefined> {
  try {
    yield* authorizeAction(kind, call);
    return undefined;
  } catch (error) {
    if (error instanceof ParleyError && DENIALS.has(error.reason)) return error;
    throw error;
  }
}

function* notifyBot(notification: BotNotification, call: CallContext): Routine<void> {
  const { address, caller, surroundings: context } = call;
  const bot = createBotCaller(notification.bot);
  yield* requireBotMember(bot, address);
  const blocked = yield* perform({ ask: 'blocked', users: [bot.user], caller });
  if (blocked.length > 0) throw new ParleyError('BLOCKED', 'one of you has blocked the other');
  const denial = yield* findDenial(notification.event.kind, call);
  const request = {
    ...{ to: `direct:${notification.bot}`, outboxId: '', clientSeq: 0, after: 0 },
    // All users' events share the bot's conversation and its deduplication.
    clientMessageId:
      notification.requestId && encodeUuid(scopeRequestId(notification.requestId, caller)),
    body: buildEventContent(notification),
  };
  // Enable all features here, because disabling a feature for users does not restrict what the server itself can write.
  const send = prepareSend(request, bot, { ...context, features: FEATURES });
  try {
    // A denial passes through the log, so that the retry of a delivered event still succeeds.
    yield* runCommand(send.command(denial && toVeto(denial).veto));
  } catch (error) {
    throw error instanceof ParleyError ? explainVeto(error, denial) : error;
  }
}

/** A bot must not learn anything about a conversation unless it is a current member. */
function* requireBotMember(
  bot: Caller,
  { conversation: key, conversationId }: Address,
): Routine<void> {
  try {
    const request = { conversationId };
    yield* rawQuery({ method: 'Conversations.Get', key, caller: bot, request });
  } catch (error) {
    const isGone =
      error instanceof ParleyError &&
      (error.reason === 'NOT_A_MEMBER' || error.reason === 'CONVERSATION_UNKNOWN');
    throw isGone
      ? new ParleyError('USER_UNKNOWN', 'the bot is no longer in this conversation')
      : error;
  }
}

function createBotCaller(userId: string): Caller {
  const user = parseId('usr', userId, 'userId');
  return { ...ANONYMOUS, userId, user, scopes: [EVENTS], expiresAtMs: Infinity };
}

function buildEventContent({ event, words: body }: BotNotification): Content {
  const none = undefined;
  return {
    message: {
      text: { body, entities: [] },
      ...{ attachments: [], buttons: [], replyTo: 0, forwardOf: '', fallback: '' },
      ...{ threadRoot: 0, threadBroadcast: false, forwardUserId: '' },
      ...{ custom: none, expireAfterMs: EVENT_LIFE_MS, silent: true, event },
    },
    ...{ edit: none, delete: none, reaction: none, pin: none, sealed: none },
    ...{ created: none, member: none, update: none, trim: none },
  };
}
