/** The messages that record a call. They have English text for exports and clients without calls. */
import type { Content } from '../message-interface.ts';
import {
  CALL_SCHEMA,
  type CallMessage,
  formatCallDuration,
} from '../../../../core/portable/messages/call-record.ts';

export function createCallMessage({ event, video, seconds }: CallMessage): Content {
  const kind = video ? 'video' : 'voice';
  const body = {
    started: `Started a ${kind} call`,
    ended: `Call ended (${formatCallDuration(seconds)})`,
    missed: `Missed ${kind} call`,
    declined: 'Call declined',
    failed: 'Call failed',
  }[event];
  const custom = { schema: CALL_SCHEMA, data: btoa(`${event} ${kind} ${seconds}`) };
  return { text: { body }, custom, ...(event !== 'missed' && { silent: true }) };
}
