/**
 * Sends outbox entries as frames once they have sequence numbers. Each entry produces exactly one result, which is
 * undefined if the connection closed.
 */
import type { Connection } from '../connection/connection.ts';
import type { Body, ClientFrame } from '../protocol/contract.ts';
import type { OutboxEntry } from './outbox-entry.ts';
import type { OutboxHooks } from './outbox.ts';

export function createTransmitter(
  connection: Connection,
  directs: { withRecipient(entry: OutboxEntry): OutboxEntry },
  getFeatures: () => ReadonlySet<string> | undefined,
): OutboxHooks['request'] {
  return (entries, answered) => {
    const frames: ClientFrame[] = [];
    const sent: OutboxEntry[] = [];
    for (const entry of entries) {
      const { number, above } = entry;
      if (number === undefined || entry.body === undefined) continue;
      const body = toSupportedBody(entry.body, getFeatures());
      const { to } = directs.withRecipient(entry);
      const { outboxId, clientSeq, after } = number;
      const first = after === 0 ? {} : { after };
      const send = { to, outboxId, clientSeq, ...first, clientMessageId: entry.key, body };
      const knownSequence = above?.sequence;
      frames.push({ send: knownSequence ? { ...send, knownSequence } : send });
      sent.push(entry);
    }
    connection.request(frames, (i, answer) => {
      const entry = sent[i];
      if (entry !== undefined) answered(entry, 'frame' in answer ? answer.frame : undefined);
    });
  };
}

/** A message can be encrypted before the device reconnects to an older node, which would reject its list of mentions. */
function toSupportedBody(body: Body, features: ReadonlySet<string> | undefined): Body {
  if (body.sealed === undefined || features?.has('encryptedMentions')) return body;
  const { mentionUserIds: _users, mentionAll: _all, ...sealed } = body.sealed;
  return { sealed };
}
