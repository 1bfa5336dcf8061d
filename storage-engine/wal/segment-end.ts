/**
 * Finds the end of a segment, so that the segment can be copied while it is still being written. The end is just after
 * the last complete frame. Data before that point never changes, so the copy matches what would be on disk after a
 * power failure at this moment.
 */
import type { Disk } from '../contract.ts';
import { isFrameAt, readFrameSize } from './encrypted-frame.ts';
import { SEGMENT_HEADER_BYTES, decodeSegmentHeader, segmentPath } from './segment.ts';

const READ_BYTES: number = 4 << 20;

/**
 * Returns the segment's length in bytes. If there is a next segment, the length is read from its header. For the last
 * segment, we scan the frames instead.
 */
export async function findSegmentEnd(disk: Disk, id: number): Promise<number> {
  if (disk.getSize(segmentPath(id + 1)) !== undefined) {
    const head = decodeSegmentHeader(await disk.load(segmentPath(id + 1), 0, SEGMENT_HEADER_BYTES));
    if (head !== undefined) return head.previousEndOffset;
  }
  let end = SEGMENT_HEADER_BYTES;
  for (let wanted = READ_BYTES; ;) {
    const bytes = await disk.load(segmentPath(id), end, wanted);
    let at = 0;
    while (isFrameAt(bytes, at, id)) at += readFrameSize(bytes, at);
    end += at;
    // A frame may extend beyond the bytes read so far.
    const next = readFrameSize(bytes, at);
    const isCut = bytes.length === wanted && (next === 0 ? at > 0 : at + next > bytes.length);
    if (!isCut) return end;
    wanted = Math.max(READ_BYTES, next);
  }
}
