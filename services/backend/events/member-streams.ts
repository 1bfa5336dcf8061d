/** Reads for the streams of group members, and numbers their pages so that a commit identifies its member. */
import { fieldError } from '../../../core/errors.ts';
import {
  PROGRESS_TIMEOUT_MS,
  type ReadOptions,
  type StreamPage,
  type TopicPage,
} from './contract.ts';
import type { MemberProgress } from './member-progress.ts';
import { joinPosition, splitPosition } from './topic-positions.ts';

export async function readMemberStream(
  progress: Pick<MemberProgress, 'open' | 'holdShare' | 'recordDelivery'>,
  group: string,
  { after = '', member = '', progressTimeoutMs = 0, isBlocked }: ReadOptions,
  read: (stream: StreamPage) => Promise<TopicPage>,
): Promise<TopicPage> {
  const { min, max } = PROGRESS_TIMEOUT_MS;
  if (progressTimeoutMs !== 0 && (progressTimeoutMs < min || progressTimeoutMs > max))
    throw fieldError(
      'progressTimeoutMs',
      `progressTimeoutMs must be from ${min} to ${max}, or omitted`,
    );
  let { stream } = splitPosition(after);
  if (isBlocked === true) {
    if (stream !== undefined) await progress.holdShare(group, member, stream);
    return { events: [], position: after };
  }
  stream ??= await progress.open(group, member, progressTimeoutMs);
  const { events, position } = await read(stream);
  if (events.length > 0) {
    stream = { ...stream, page: stream.page + 1 };
    await progress.recordDelivery(group, stream, events.length);
  }
  return { events, position: joinPosition(position, stream) };
}
