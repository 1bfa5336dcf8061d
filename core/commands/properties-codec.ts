/** Encodes conversation properties as a bit mask followed by the fields that are present. This is an on-disk format. */
import type { ByteReader, ByteWriter } from '../bytes.ts';
import type { ConversationProperties } from './command.ts';

export function encodeProperties(given: Partial<ConversationProperties>, out: ByteWriter): void {
  const values = [
    given.channel,
    given.archived,
    given.isDefault,
    given.topic,
    given.messageTimerMs,
    given.membersCanPin,
    given.membersCanSetTopic,
  ];
  out.u8(
    values.reduce<number>((mask, value, i) => (value === undefined ? mask : mask | (1 << i)), 0),
  );
  for (const value of values)
    if (typeof value === 'boolean') out.u8(Number(value));
    else if (typeof value === 'string') out.text(value);
    else if (value !== undefined) out.u53(value);
}

export function decodeProperties(input: ByteReader): Partial<ConversationProperties> {
  const present = input.u8();
  return {
    ...((present & 1) === 0 ? {} : { channel: input.u8() === 1 }),
    ...((present & 2) === 0 ? {} : { archived: input.u8() === 1 }),
    ...((present & 4) === 0 ? {} : { isDefault: input.u8() === 1 }),
    ...((present & 8) === 0 ? {} : { topic: input.text() }),
    ...((present & 16) === 0 ? {} : { messageTimerMs: input.u53() }),
    ...((present & 32) === 0 ? {} : { membersCanPin: input.u8() === 1 }),
    ...((present & 64) === 0 ? {} : { membersCanSetTopic: input.u8() === 1 }),
  };
}
