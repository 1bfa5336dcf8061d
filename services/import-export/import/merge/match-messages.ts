/**
 * Pairs an export's messages with the stored ones. A row's name has only the message's time and its position among the
 * messages of that time, and that position shifts when the source gains or loses one of them.
 */
import { normalizeFileName } from '../../../../core/rules/file-name.ts';
import { buildContents, resolveKeys, type KeyResolver } from '../message-content.ts';
import { SAME_TIME_MAX, type RowPosition } from '../../row-names.ts';
import type { PlacedMessage } from '../spool.ts';
import { digestContent } from './content-digest.ts';
import { toStoredForm } from './message-merger.ts';
import {
  countEdits,
  isChangedHere,
  type StoredHistory,
  type StoredMessage,
} from './stored-history.ts';

export interface MatchedMessage {
  readonly message: PlacedMessage;
  readonly stored: StoredMessage | undefined;
  /** Determines the names of the message's rows. */
  readonly place: RowPosition;
  /** True if the message may or may not be one that was deleted or edited in Parley. */
  readonly isAmbiguous?: boolean;
}

interface Fingerprint {
  readonly senderUserId: string;
  /** The digests that the first part can have, depending on which files an earlier import stored. */
  readonly digests: readonly number[];
}

interface MatchOptions {
  readonly stored: StoredHistory;
  readonly getFingerprint: (message: PlacedMessage) => Promise<Fingerprint>;
  readonly addsFiles: (message: PlacedMessage, stored: StoredMessage) => Promise<boolean>;
  /** Called for each stored message that the export lacks. If `isAmbiguous`, it may lack another one of that time instead. */
  readonly onMissing: (message: StoredMessage, isAmbiguous: boolean) => void;
}

type Test = (given: Fingerprint, stored: StoredMessage) => boolean;

const hasText: Test = ({ digests }, { parts }) => digests.includes(parts[0].digest);
const hasSender: Test = (given, stored) => given.senderUserId === stored.senderUserId;

/** Returns the `digests` of a fingerprint. */
export async function digestVersions(
  message: PlacedMessage,
  resolver: KeyResolver,
): Promise<readonly number[]> {
  const ids = await resolveKeys(resolver, message.text);
  const named = message.files.map((file) => ({
    file: { ...file, name: normalizeFileName(file.name) || 'file' },
    problem: '',
  }));
  const reportSkipped = (): void => undefined;
  return [[], named].map((uploads) => {
    const [first = {}] = buildContents(message, { ...ids, uploads, reportSkipped });
    return digestContent(toStoredForm(first));
  });
}

/** Yields the messages in the given order. */
export async function* matchMessages(
  messages: Iterable<PlacedMessage>,
  options: MatchOptions,
): AsyncGenerator<MatchedMessage> {
  const { stored, onMissing } = options;
  let sameTime: PlacedMessage[] = [];
  let candidates: readonly StoredMessage[] = [];
  let lastUs = 0;
  for (const message of messages) {
    const { place, duplicate } = message;
    if (place.timeUs !== lastUs) {
      if (sameTime.length > 0) yield* await matchSameTime(sameTime, candidates, options);
      for (const missing of stored.listBetween(lastUs, place.timeUs)) onMissing(missing, false);
      [sameTime, candidates, lastUs] = [[], stored.findAt(place.timeUs), place.timeUs];
    }
    if (candidates.length > 0 && duplicate === undefined) sameTime.push(message);
    else yield { message, stored: undefined, place };
  }
  if (sameTime.length > 0) yield* await matchSameTime(sameTime, candidates, options);
  for (const missing of stored.listBetween(lastUs, Infinity)) onMissing(missing, false);
}

async function matchSameTime(
  messages: readonly PlacedMessage[],
  candidates: readonly StoredMessage[],
  { getFingerprint, addsFiles, onMissing }: MatchOptions,
): Promise<readonly MatchedMessage[]> {
  const [only, onlyStored] = [messages[0], candidates[0]];
  if (messages.length + candidates.length === 2 && only && onlyStored)
    return [{ message: only, stored: onlyStored, place: onlyStored.place }];
  const waiting = new Map<PlacedMessage, Fingerprint>();
  for (const message of messages) waiting.set(message, await getFingerprint(message));
  const unmatched = new Set(candidates);
  const pairs = new Map<PlacedMessage, StoredMessage>();
  const pair = (message: PlacedMessage, stored: StoredMessage): void => {
    pairs.set(message, stored);
    waiting.delete(message);
    unmatched.delete(stored);
  };
  const pairBy = async (test: Test, comparesFiles = false): Promise<void> => {
    for (const [message, given] of waiting)
      for (const stored of unmatched) {
        if (!test(given, stored) || (comparesFiles && (await addsFiles(message, stored)))) continue;
        pair(message, stored);
        break;
      }
  };
  // A message with the same text and other files may be the deleted one.
  const hasDeleted = candidates.some(isDeleted);
  await pairBy((given, stored) => hasSender(given, stored) && hasText(given, stored), hasDeleted);
  await pairBy(hasText, hasDeleted);
  const isGuess = waiting.size > 0;
  // Text that was withdrawn in Parley must not return, either as a new message or as the edit of another.
  const ambiguous = new Set<PlacedMessage>();
  const senders = new Set(candidates.map(({ senderUserId }) => senderUserId));
  for (const sender of senders) {
    const own = [...unmatched].filter(({ senderUserId }) => senderUserId === sender);
    const withdrawn = own.filter(isWithdrawn);
    if (withdrawn.length === 0) continue;
    const suspects = listSuspects(waiting, sender, senders);
    for (const [i, message] of suspects.entries()) {
      const stored = withdrawn[i];
      if (stored !== undefined && suspects.length <= withdrawn.length) pair(message, stored);
      else ambiguous.add(message);
    }
    if (suspects.length > withdrawn.length) for (const stored of own) unmatched.delete(stored);
  }
  for (const message of ambiguous) waiting.delete(message);
  await pairBy(hasSender);
  await pairBy(() => true);
  // Messages with the same text can still differ in their files and replies, and an earlier import may have guessed.
  const hasTwin = ({ parts }: StoredMessage): boolean =>
    [...pairs.values()].some(
      ({ parts: [other] }) => other.digest === parts[0].digest || countEdits(other) > 0,
    );
  for (const missing of unmatched) onMissing(missing, isGuess || hasTwin(missing));
  const taken = new Set(candidates.map(({ place }) => place.order));
  return messages.map((message) => {
    const stored = pairs.get(message);
    if (stored !== undefined) return { message, stored, place: stored.place };
    if (ambiguous.has(message)) return { message, stored, place: message.place, isAmbiguous: true };
    let { order } = message.place;
    while (taken.has(order)) order = (order + 1) % SAME_TIME_MAX;
    taken.add(order);
    return { message, stored, place: { timeUs: message.place.timeUs, order } };
  });
}

/** Returns the sender's messages. If there are none, the sender may have been renamed, so it returns those of new senders. */
function listSuspects(
  waiting: ReadonlyMap<PlacedMessage, Fingerprint>,
  sender: string,
  storedSenders: ReadonlySet<string>,
): readonly PlacedMessage[] {
  const list = (test: (userId: string) => boolean): PlacedMessage[] =>
    [...waiting].flatMap(([message, { senderUserId }]) => (test(senderUserId) ? [message] : []));
  const own = list((userId) => userId === sender);
  return own.length > 0 ? own : list((userId) => !storedSenders.has(userId));
}

function isDeleted({ state }: StoredMessage): boolean {
  return state === 'deleted' || state === 'trimmed';
}

function isWithdrawn(stored: StoredMessage): boolean {
  return isDeleted(stored) || stored.parts.some(isChangedHere);
}
