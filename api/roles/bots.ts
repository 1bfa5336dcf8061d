/** Permissions for bot tokens: a subset of what users can do, plus a few bot-only actions. */
import { ParleyError } from '../../core/errors.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import type { Caller } from '../methods/caller.ts';
import type { Content } from '../methods/contract.ts';

/** Caller scopes. Every bot has `bot`, and a second scope determines which member actions it may perform. */
export const BOT = 'bot';
const CHAT = 'chat';
/** An incoming webhook. */
const HOOK = 'hook';
/** The scope that the server itself uses when it notifies a bot of user actions. */
export const EVENTS = 'events';

export function isBot({ scopes }: Pick<Caller, 'scopes'>): boolean {
  return scopes.includes(BOT);
}

/** Whether the caller is a user or a user-created webhook, as opposed to a bot, which belongs to the operator. */
export function isUserTraffic(caller: Pick<Caller, 'scopes'>): boolean {
  return !isBot(caller) || caller.scopes.includes(HOOK);
}

/**
 * Throws SCOPE_REQUIRED for a write-only bot. Use this on code paths that bypass the per-method check. `what`
 * identifies the request in the error.
 */
export function authorizeRead(caller: Caller, what: string): void {
  if (isWriteOnlyBot(caller))
    throw new ParleyError('SCOPE_REQUIRED', 'this token can only send messages', {
      method: what,
    });
}

/**
 * A live connection delivers other users' messages, so a write-only bot is rejected with TOKEN_INVALID, which closes
 * the connection permanently.
 */
export function authorizeConnect(caller: Caller): void {
  if (isWriteOnlyBot(caller)) throw new ParleyError('TOKEN_INVALID', 'this token is write-only');
}

function isWriteOnlyBot(caller: Caller): boolean {
  return isBot(caller) && !caller.scopes.includes(CHAT);
}

/** Only bots and the system may send buttons, and only the server may send events. */
export function authorizeContent({ message, edit }: Content, caller: Caller): void {
  const textMessage = message ?? edit?.message;
  if (textMessage === undefined) return;
  if (textMessage.event !== undefined && !caller.scopes.includes(EVENTS))
    throw new ParleyError('BAD_FIELD', 'event can only be set by the server', { field: 'event' });
  if (textMessage.buttons.length > 0 && !isBot(caller) && !isSystemUser(caller.user))
    throw new ParleyError(
      'SCOPE_REQUIRED',
      'only bots and the system can send buttons: remove them',
    );
}
