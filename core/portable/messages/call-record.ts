/** Reads the messages that record a call. */

const EVENTS = ['started', 'ended', 'missed', 'declined', 'failed'] as const;

export interface CallMessage {
  readonly event: (typeof EVENTS)[number];
  readonly video: boolean;
  readonly seconds: number;
}

/** `data` is base64 in a client, and bytes on the server. */
export interface CallSource {
  readonly custom?: { readonly schema: string; readonly data: string | Uint8Array } | undefined;
}

export const CALL_SCHEMA = 'parley.call/1';
const DATA_LENGTH_MAX = 64;
const DATA = /^(\w+) (voice|video) (\d{1,9})$/;

/** The sender's client writes these messages, and the server does not verify them. */
export function parseCallMessage({ custom }: CallSource): CallMessage | undefined {
  if (custom?.schema !== CALL_SCHEMA) return undefined;
  try {
    const data = custom.data.slice(0, DATA_LENGTH_MAX);
    const text = typeof data === 'string' ? atob(data) : String.fromCharCode(...data);
    const [, name, kind, seconds] = DATA.exec(text) ?? [];
    const event = EVENTS.find((each) => each === name);
    return event && { event, video: kind === 'video', seconds: Number(seconds) };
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
