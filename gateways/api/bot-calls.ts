/**
 * User interactions with bots other than messages: button presses and hidden commands. The bot is notified through an
 * event row in its notes-to-self conversation. The event is therefore delivered in order and exactly once over any of
 * the bot's connections, and is queued while the bot is offline.
 */
import { NO_ID } from '../../core/command.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { PressRequest, RunRequest } from '../../proto/gen/parley/client/v1/bots_pb.ts';
import type { ListMessagesResponse } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import type { User } from '../../proto/gen/parley/v1/types_pb.ts';
import { parseAddress, type Address } from './address.ts';
import { EVENTS } from './bots.ts';
import type { Caller } from './caller.ts';
import type { Content, Surroundings } from './contract.ts';
import { isEncrypted } from './encryption-rules.ts';
import type { Changed } from './conversation-calls.ts';
import { FEATURES } from './offered.ts';
import { badField } from './refusals.ts';
import { command, passOn, query, type Routine } from './routine.ts';
import { prepareSend } from './send.ts';
import { checkText } from './text-rules.ts';

type Event = NonNullable<NonNullable<Content['message']>['event']>;

interface Told {
  readonly bot: string;
  readonly event: Event;
  /** The text for clients that do not support events. */
  readonly words: string;
  readonly requestId: string;
}

/** A bot that is offline for longer than this misses the event. */
const EVENT_LIFE_MS = 7 * 24 * 3_600_000;
const COMMAND_CODE_POINTS_MAX = 4_000;
const COMMAND = /^\/([a-z0-9_-]{1,32})(\s|$)/;

export function* press(
  request: Plain<PressRequest>,
  caller: Caller,
  surroundings: Surroundings,
): Routine<Changed> {
  const { sequence, buttonId, requestId } = request;
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  const { conversation: key, conversationId } = address;
  const { messages } = yield* query<Plain<ListMessagesResponse>>({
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
  const event: Event = { kind: 'press', userId: caller.userId, conversationId, sequence, buttonId };
  const told = { bot: message.senderUserId, event, words: button.label, requestId };
  yield* tell(told, { address, caller, surroundings });
  return { response: {}, replayed: false };
}

export function* run(
  request: Plain<RunRequest>,
  caller: Caller,
  surroundings: Surroundings,
): Routine<Changed> {
  const { userId, text, requestId } = request;
  const address = parseAddress(request.conversationId, caller.user, 'conversationId');
  checkText(text, { field: 'text', max: COMMAND_CODE_POINTS_MAX });
  const [, name] = COMMAND.exec(text) ?? [];
  if (name === undefined) throw badField('text', 'must start with / and a command name');
  const { conversation: key, conversationId } = address;
  if (yield* isEncrypted(key, caller))
    throw new ParleyError('ENCRYPTION_MISMATCH', 'a hidden command would be stored unencrypted');
  const [answer] = yield [{ ask: 'identity', method: 'Users.Get', caller, request: { userId } }];
  const { kind, commands = [] } = answer as Partial<Plain<User>>;
  if (kind !== 'bot' || !commands.some((one) => one.name === name && one.hidden))
    throw badField('text', 'is not a hidden command of this bot');
  const event: Event = {
    ...{ kind: 'command', userId: caller.userId, conversationId },
    ...{ sequence: 0, buttonId: '' },
  };
  yield* tell({ bot: userId, event, words: text, requestId }, { address, caller, surroundings });
  return { response: {}, replayed: false };
}

interface Place {
  readonly address: Address;
  readonly caller: Caller;
  readonly surroundings: Surroundings;
}

function* tell(told: Told, { address, caller, surroundings }: Place): Routine<void> {
  const bot = botNamed(told.bot);
  yield* mustBeHere(bot, address);
  const [blocked] = yield [{ ask: 'blocked', users: [bot.user], caller }];
  if ((blocked as readonly Uint8Array[]).length > 0)
    throw new ParleyError('BLOCKED', 'one of you has blocked the other');
  const request = {
    ...{ to: `direct:${told.bot}`, outboxId: '', clientSeq: 0, after: 0 },
    clientMessageId: told.requestId,
    body: eventContent(told),
  };
  // The features offered to users do not restrict what the server itself may write.
  const send = prepareSend(request, bot, { ...surroundings, features: FEATURES });
  yield* command(send.command());
}

/** A bot must not learn anything about a conversation unless it is a current member. */
function* mustBeHere(bot: Caller, { conversation: key, conversationId }: Address): Routine<void> {
  try {
    const request = { conversationId };
    yield* passOn({ method: 'Conversations.Get', key, caller: bot, request });
  } catch (error) {
    const isGone =
      error instanceof ParleyError &&
      (error.reason === 'NOT_A_MEMBER' || error.reason === 'CONVERSATION_UNKNOWN');
    throw isGone
      ? new ParleyError('USER_UNKNOWN', 'the bot is no longer in this conversation')
      : error;
  }
}

function botNamed(userId: string): Caller {
  const none = { deviceId: '', device: NO_ID, sessionId: '', session: NO_ID };
  const user = parseId('usr', userId, 'userId');
  return { userId, user, ...none, scopes: [EVENTS], expiresAtMs: Infinity };
}

function eventContent({ event, words: body }: Told): Content {
  const none = undefined;
  return {
    message: {
      text: { body, entities: [] },
      ...{ attachments: [], buttons: [], replyTo: 0, forwardOf: '', fallback: '' },
      ...{ custom: none, expireAfterMs: EVENT_LIFE_MS, silent: true, event },
    },
    ...{ edit: none, delete: none, reaction: none, pin: none, sealed: none },
    ...{ created: none, member: none, update: none, trim: none },
  };
}
