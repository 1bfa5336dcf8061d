/** The messages that record a call. They have English text for clients, exports and notifications without call support. */
import type { Content } from '../message-interface.ts';

export interface CallMessage {
  readonly event: 'started' | 'ended' | 'missed' | 'declined' | 'failed';
  readonly video: boolean;
  readonly seconds: number;
}

const SCHEMA = 'parley.call/1';
const DATA = /^(started|ended|missed|declined|failed) (voice|video) (\d{1,9})$/;

export function createCallMessage({ event, video, seconds }: CallMessage): Content {
  const kind = video ? 'video' : 'voice';
  const body = {
    started: `Started a ${kind} call`,
    ended: `Call ended (${formatCallDuration(seconds)})`,
    missed: `Missed ${kind} call`,
    declined: 'Call declined',
    failed: 'Call failed',
  }[event];
  const custom = { schema: SCHEMA, data: btoa(`${event} ${kind} ${seconds}`) };
  return { text: { body }, custom, ...(event !== 'missed' && { silent: true }) };
}

/** The sender's client writes these messages, and the server does not verify them. */
export function parseCallMessage({ custom }: Content): CallMessage | undefined {
  if (custom?.schema !== SCHEMA) return undefined;
  try {
    const [, event, kind, seconds] = DATA.exec(atob(custom.data)) ?? [];
    if (event === undefined) return undefined;
    return {
      event: event as CallMessage['event'],
      video: kind === 'video',
      seconds: Number(seconds),
    };
  } catch {
    return undefined;
  }
}

export function formatCallDuration(seconds: number): string {
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return parts
    .map((part) => String(part).padStart(2, '0'))
    .join(':')
    .replace(/^(00:)?0?/, '');
}
