/** Submits content to the send hook. The main thread selects the hook and adds the application's IDs. */
import { ParleyError } from '../../core/errors.ts';
import { encodeId, encodeUuid } from '../../core/ids.ts';
import { isUserTraffic } from '../roles/bots.ts';
import { parseAddress } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { badField } from '../validation/field-errors.ts';
import { perform, type ModeratedMessage, type Routine, type Verdict } from '../routines/routine.ts';
import type { VisibleFields } from './visible-fields.ts';

/** Longer than any valid field. The method's handler applies the exact limits afterwards. */
const FIELD_LENGTH_MAX = 8192;

export function isModerated(caller: Caller, context: Pick<GatewayContext, 'hasSendHook'>): boolean {
  return context.hasSendHook(caller) && isUserTraffic(caller);
}

/** Fails with BACKEND_UNAVAILABLE if the hook must be called but cannot be. */
export function* callSendHook(
  content: Pick<ModeratedMessage, 'kind' | 'text'> & Partial<ModeratedMessage>,
  target: {
    readonly conversationId?: string;
    readonly peer?: Uint8Array | undefined;
    readonly clientMessageId: Uint8Array;
  },
  caller: Caller,
): Routine<Exclude<Verdict, { is: 'later' }>> {
  const message: ModeratedMessage = {
    conversationId: target.conversationId ?? '',
    senderUserId: caller.userId,
    ...(target.peer && { receiverUserId: encodeId('usr', target.peer) }),
    clientMessageId: encodeUuid(target.clientMessageId),
    ...{ fallback: '', links: [], attachments: [], body: {} },
    ...content,
  };
  const verdict = yield* perform({ ask: 'moderate', message });
  if (verdict.is !== 'later') return verdict;
  const text = 'the message cannot be checked right now: retry later';
  throw new ParleyError('BACKEND_UNAVAILABLE', text, {}, { retryAfterMs: verdict.retryAfterMs });
}

/** Fails with MESSAGE_REFUSED unless the hook allows the fields unchanged. */
export function* checkVisibleFields(
  { kind, to, text, other }: VisibleFields,
  caller: Caller,
  context: Pick<GatewayContext, 'hasSendHook' | 'newUuid'>,
): Routine<void> {
  if (!isModerated(caller, context) || !context.hasSendHook(caller, kind)) return;
  const fields: Record<string, string> = {};
  for (const [name, value = ''] of Object.entries({ ...text, ...other })) {
    if (value.length > FIELD_LENGTH_MAX) throw badField(name, 'is too long: shorten it');
    if (value !== '') fields[name] = value;
  }
  if (Object.keys(fields).length === 0) return;
  const address = to === undefined ? {} : parseAddress(to, caller.user, 'conversationId');
  const verdict = yield* callSendHook(
    { kind, fields, text: Object.values(text).filter(Boolean).join('\n') },
    { ...address, clientMessageId: context.newUuid() },
    caller,
  );
  if (verdict.is !== 'allow') throw refusedError(verdict.is === 'refuse' ? verdict.text : '');
}

export function refusedError(text: string): ParleyError {
  const message = text === '' ? "the message was rejected by this server's rules" : text;
  return new ParleyError('MESSAGE_REFUSED', message, { text });
}
