/** Limits outgoing video, because a device in a mesh encodes and uploads a separate stream for each peer. */
import type { VideoSource } from './call-interface.ts';

const TOTAL_BITS_PER_SECOND = 2_000_000;
const FULL_SIZE_PEERS_MAX = 2;

export async function limitVideo(
  connection: RTCPeerConnection,
  source: VideoSource,
  peerCount: number,
): Promise<void> {
  const sender = connection.getSenders().find(({ track }) => track?.kind === 'video');
  if (sender === undefined) return;
  const parameters = sender.getParameters();
  const [encoding] = parameters.encodings;
  if (encoding === undefined) return;
  const maxBitrate = Math.floor(TOTAL_BITS_PER_SECOND / peerCount);
  // A screen keeps its size, so that text stays readable.
  const scale = source === 'camera' && peerCount > FULL_SIZE_PEERS_MAX ? 2 : 1;
  if (encoding.maxBitrate === maxBitrate && encoding.scaleResolutionDownBy === scale) return;
  encoding.maxBitrate = maxBitrate;
  encoding.scaleResolutionDownBy = scale;
  await sender.setParameters(parameters);
}
