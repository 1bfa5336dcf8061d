/** The sizes and counts at which a message, request or file takes another code path, and the test that crosses each. */
import { CHUNK_BYTES, ENCRYPTED_CHUNK_BYTES } from '../../core/portable/media/encrypted-file.ts';
import { PACED_COST_MIN } from '../../api/admission/work-budget.ts';
import { INLINE_BYTES_MAX } from '../../api/codecs/server-methods.ts';
import { TAIL_ROWS_MAX } from '../../api/routines/search-parts.ts';
import { HELD_PER_SHARD_MAX } from '../../api/store-client/marker-batcher.ts';
import { SLAB_KEEPING_BYTES } from '../../api/store-client/stores.ts';
import {
  FRAME_BYTES_MAX,
  GAPS_MAX,
  MEMBERS_UNCHECKED_MAX,
  PAGE_MAX,
  RESUME_BYTES_MAX,
  RESUME_ROWS_MAX,
} from '../../api/validation/limits.ts';
import { INLINE_SLOTS_MAX, PAGE_SLOTS } from '../../broker/conversation/header.ts';
import { SHARED_ROW_BYTES_MAX } from '../../broker/conversation/row-allocator.ts';
import { INLINE_BYTES_MAX as INLINE_HEADER_BYTES_MAX } from '../../broker/conversation/stored-header.ts';
import { LARGE_BYTES } from '../../broker/runtime/commands/command-arena.ts';
import { MARK_ROWS_AT_ONCE } from '../../broker/runtime/commands/command-loader.ts';
import {
  PAGE_BYTES_MAX,
  ROWS_AT_ONCE,
  SKIPPED_ROWS_MAX,
} from '../../broker/service/message-reads.ts';
import { BATCH_CHARS_MAX } from '../../clients/sdk/dist/clients/sdk/src/connection/frame-batch.js';
import { POOL_BYTES } from '../../core/bytes.ts';
import { LINK_WINDOW_BYTES } from '../../core/wire/link.ts';
import { SLAB_BYTES } from '../../core/wire/record.ts';
import { SESSION_WINDOW_BYTES } from '../../gateways/edge/multiplexer.ts';
import { STREAM_WINDOW_BYTES, UNSENT_BYTES_MAX } from '../../gateways/grpc/stream-tuning.ts';
import { FREE_BYTES } from '../../gateways/http/body-memory.ts';
import { BATCH_BYTES_MAX } from '../../gateways/live/connection.ts';
import { FETCH_BYTES_MAX } from '../../gateways/live/sessions/frame-buffer.ts';
import { GATHERED_BYTES } from '../../gateways/live/sessions/sessions.ts';
import { REPLY_BYTES_MAX } from '../../gateways/live/sessions/virtual-socket.ts';
import { TRANSPORT_BYTES_MAX } from '../../gateways/live/socket.ts';
import { LONG_FRAME_BYTES, SHORT_FRAME_BYTES } from '../../gateways/live/wire.ts';
import { SOCKETS_MIN } from '../../gateways/live/write-delay.ts';
import { CHUNK_ITEMS_MAX } from '../../platform/system/time-slices.ts';
import { SPARE_BYTES_MAX } from '../../proto/codec.ts';
import { defaultConfig } from '../../server/testing/default-config.ts';
import { BYTES_MAX as EVENT_PAGE_BYTES_MAX } from '../../services/backend/events/topics.ts';
import {
  BLOCK_BYTES,
  READ_BLOCKS,
  WRITTEN_BYTES,
} from '../../services/media/adapters/part-file.ts';
import { ENCODED_PIXELS_MAX, PIXELS_MAX } from '../../services/media/image-renditions.ts';
import { PART_BYTES, PIECE_BYTES_MAX, PIECE_BYTES_MIN } from '../../services/media/ports.ts';
import { BLOCK_BYTES_MAX, BLOCK_ROWS_MAX } from '../../storage-engine/block.ts';
import { SPACE_BYTES } from '../../storage-engine/envelope.ts';
import { WRITE_BYTES } from '../../storage-engine/log-engines/remote-log-engine.ts';
import { FRAME_CAPACITY_MIN } from '../../storage-engine/wal/frame.ts';

/**
 * A sweep tests both sides of its thresholds on each transport and library that can reach them. It varies the bytes of a
 * request, of a message's content, of a page or of a file, or the count of a group's members and of a batch's items.
 */
type Sweep = 'request' | 'content' | 'page' | 'file' | 'count';

type Threshold = readonly [
  value: number,
  effect: string,
  test: Sweep | { readonly file: string; readonly title: string },
];

// biome-ignore format: one row per line
export const THRESHOLDS: readonly Threshold[] = [
  // Gateways
  [FREE_BYTES, 'A body reserves memory', 'request'],
  [STREAM_WINDOW_BYTES, 'A gRPC request waits for flow control', 'request'],
  [UNSENT_BYTES_MAX, 'gRPC responses are no longer coalesced', { file: 'gateways/grpc/grpc-port.full.test.ts', title: 'coalesces a bounded amount' }],
  [SHORT_FRAME_BYTES, 'A WebSocket frame has a 16-bit length', { file: 'gateways/live/wire.test.ts', title: 'at each width of a length' }],
  [LONG_FRAME_BYTES, 'A WebSocket frame has a 64-bit length', { file: 'gateways/live/wire.test.ts', title: 'at each width of a length' }],
  [BATCH_BYTES_MAX, 'A batch of frames is written at once', 'page'],
  [GATHERED_BYTES, 'A poll returns without a delay', 'content'],
  [FETCH_BYTES_MAX, 'Frames take several polls', 'page'],
  [REPLY_BYTES_MAX, 'A submit returns before its last reply', 'page'],
  [TRANSPORT_BYTES_MAX, 'A connection closes without an error frame', { file: 'gateways/testing/abuse-contract.ts', title: 'too large for any transport' }],
  [SOCKETS_MIN, 'A fan-out waits for more messages', { file: 'gateways/live/write-delay.test.ts', title: 'delays only wide writes' }],
  [RESUME_ROWS_MAX, 'A resume reports a gap', { file: 'tests/limits/client-transports.ts', title: 'resumes with rows or with a gap' }],
  [RESUME_BYTES_MAX, 'A resume reports a gap', { file: 'tests/limits/client-transports.ts', title: 'resumes with rows or with a gap' }],
  [GAPS_MAX, 'One gap covers all conversations', { file: 'gateways/live/protocol/pushed-rows.test.ts', title: 'merges gaps in too many' }],
  [SESSION_WINDOW_BYTES, 'An edge session waits for credit', { file: 'gateways/edge/multiplexer.test.ts', title: 'holds back only a stalled session' }],

  // Admission, codecs and the server-side API
  [PACED_COST_MIN, 'An account’s work is paced', { file: 'api/admission/work-budget.full.test.ts', title: 'spreads an account’s savings' }],
  [INLINE_BYTES_MAX, 'A request is decoded on a codec thread', 'request'],
  [INLINE_BYTES_MAX, 'A JSON response is encoded on a codec thread', 'content'],
  [FRAME_BYTES_MAX, 'Only the server-side API accepts the request', 'request'],
  [POOL_BYTES / 4, 'Bytes are allocated outside the pool', 'content'],
  [SPARE_BYTES_MAX, 'The encoder’s buffer is not reused', 'page'],
  [CHUNK_ITEMS_MAX, 'A batch runs in several slices', 'count'],
  [MEMBERS_UNCHECKED_MAX, 'The group’s capacity is checked first', { file: 'api/conversations/conversation-calls.test.ts', title: 'after the store confirms that there is room' }],
  [TAIL_ROWS_MAX, 'A search skips unindexed messages', { file: 'services/indexes/search/tail-finder.test.ts', title: 'shortens only the busiest' }],
  [EVENT_PAGE_BYTES_MAX, 'A page of events is cut', { file: 'services/backend/events/topics.test.ts', title: 'within the default limit of gRPC clients' }],

  // Links
  [SLAB_KEEPING_BYTES, 'A response stays in its slab instead of being copied', 'content'],
  [SLAB_BYTES, 'A record gets its own slab', 'content'],
  [LINK_WINDOW_BYTES, 'A Link waits for credit', { file: 'cluster/links/link-contract.ts', title: 'when the window is full' }],
  [HELD_PER_SHARD_MAX, 'Held markers are sent at once', { file: 'api/store-client/marker-batcher.test.ts', title: 'held only up to a limit' }],

  // Broker
  [LARGE_BYTES, 'A command gets its own buffer', 'content'],
  [SHARED_ROW_BYTES_MAX, 'A row gets its own buffer', 'content'],
  [INLINE_SLOTS_MAX, 'Members move from the header to a page', 'count'],
  [PAGE_SLOTS, 'Members take several pages', 'count'],
  [INLINE_HEADER_BYTES_MAX, 'Sender records get their own keys', { file: 'broker/conversation/stored-header.test.ts', title: 'when they outgrow it' }],
  [defaultConfig().groupHeadsMembersMin, 'A group pushes heads instead of rows', { file: 'broker/runtime/store-pushes.int.test.ts', title: 'flag large groups for heads' }],
  [MARK_ROWS_AT_ONCE, 'A marker’s rows are counted in steps', { file: 'broker/runtime/commands/command-loader.test.ts', title: 'a marker that jumps far ahead' }],
  [ROWS_AT_ONCE, 'A page takes several reads', 'count'],
  [PAGE_MAX, 'A list takes several pages', 'count'],
  [PAGE_BYTES_MAX, 'A page is cut', 'page'],
  [SKIPPED_ROWS_MAX, 'A page ends among skipped rows', { file: 'tests/read-costs.int.test.ts', title: 'ends early but never empty' }],

  // Storage
  [BLOCK_ROWS_MAX, 'Rows take several blocks', { file: 'storage-engine/block.test.ts', title: 'within 64 rows and 64 KiB per block' }],
  [BLOCK_BYTES_MAX, 'A row gets its own block', 'content'],
  [SPACE_BYTES, 'The buffer for encryption at rest grows', 'content'],
  [FRAME_CAPACITY_MIN, 'A WAL frame grows', { file: 'storage-engine/wal/frame.test.ts', title: 'however they grew' }],
  [defaultConfig().walSegmentBytes, 'A WAL frame exceeds its segment', { file: 'storage-engine/wal/wal.full.test.ts', title: 'a frame larger than a segment' }],
  [WRITE_BYTES, 'An append to a log engine takes several writes', { file: 'storage-engine/log-engines/testing/log-engine-contract.ts', title: 'many maximum-size ones in one call' }],

  // Media
  [BLOCK_BYTES, 'A stored file has several blocks', 'file'],
  [READ_BLOCKS * BLOCK_BYTES, 'A download takes several reads', 'file'],
  [WRITTEN_BYTES, 'An upload takes several writes', 'file'],
  [(PART_BYTES / ENCRYPTED_CHUNK_BYTES) * CHUNK_BYTES, 'An encrypted upload has several parts', 'file'],
  [PIECE_BYTES_MIN, 'An upload can have pieces', { file: 'tests/system/media/upload-pieces-contract.ts', title: 'damaged, tiny, too large' }],
  [PIECE_BYTES_MAX, 'A part takes several pieces', { file: 'tests/system/media/upload-pieces-contract.ts', title: 'get the hash of a file in whole parts' }],
  [ENCODED_PIXELS_MAX, 'An image is not re-encoded', { file: 'tests/video/videos.full.test.ts', title: 'a 99-megapixel photo' }],
  [PIXELS_MAX, 'An image becomes a plain file', { file: 'tests/video/videos.full.test.ts', title: 'exceed the limit of 100 megapixels' }],

  // The SDK. The server libraries have one code path for all sizes.
  [CHUNK_BYTES, 'A file is encrypted in several chunks', 'file'],
  [BATCH_CHARS_MAX, 'Frames take several requests', { file: 'tests/limits/sdks.ts', title: 'exchanges messages of every size' }],
];

/** Returns each threshold of the sweep plus each offset, in ascending order and up to `max`. */
export function listSizes(
  sweep: Sweep,
  offsets: readonly number[] = [0, 1],
  max: number = Infinity,
): number[] {
  const sizes = THRESHOLDS.flatMap(([value, , test]) =>
    test === sweep ? offsets.map((offset) => value + offset) : [],
  );
  return [...new Set(sizes)].filter((size) => size <= max).toSorted((a, b) => a - b);
}
