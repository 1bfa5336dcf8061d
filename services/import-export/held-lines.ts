/**
 * Exports a conversation's deleted content that is on hold, in its original form. Each row is written as one line, in a
 * format that cannot be imported. Only available to operators.
 */
import { encodeId } from '../../core/ids.ts';
import { referenceFile, referenceThumbnail, type ExportReferences } from './conversation-lines.ts';
import type { BrokerClient } from '../../platform/broker-client/broker-client.ts';

export async function* exportHeldRows(
  broker: Pick<BrokerClient, 'listHeldRows'>,
  raw: Uint8Array,
  named: ExportReferences,
): AsyncGenerator<string> {
  const conversation = encodeId('cnv', raw);
  for await (const { sequence, senderUserId: sender, timeMs, body } of broker.listHeldRows(raw)) {
    if (sender !== '') named.people.add(sender);
    const message = body?.message;
    const files = (message?.attachments ?? [])
      .flatMap((file) => [referenceFile(file, named, true), referenceThumbnail(file, named, true)])
      .filter((path) => path !== undefined);
    const text = message?.text?.body;
    const record = { conversation, sequence, sender, timeMs, text, files, body };
    yield `${JSON.stringify(toJsonValue(record))}\n`;
  }
}

/** The content of encrypted conversations is exported as bytes, which only their members' devices can read. */
function toJsonValue(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (Array.isArray(value)) return value.map(toJsonValue);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, toJsonValue(inner)]),
  );
}
