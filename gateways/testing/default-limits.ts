import type { ConnectionLimits } from '../../api/validation/limits.ts';

export const DEFAULT_LIMITS: ConnectionLimits = {
  helloTimeoutMs: 5000,
  pingIntervalMs: 25_000,
  pingTimeoutMs: 10_000,
  frameRate: 200,
  frameBurst: 1000,
  requestRate: 600,
  rateLimits: 'on',
  spamProtection: 'off',
  channelCreators: 'everyone',
  channelMentions: 'everyone',
  inflightRequestsMax: 256,
  inflightSendsMax: 32,
  socketBufferSoftBytes: 1024 * 1024,
  socketBufferHardBytes: 4 * 1024 * 1024,
  connectionsMax: 100_000,
  scopedRoutesNodesMin: 17,
  deferredRecordsNodesMin: 17,
  electionTimeoutMs: 250,
  roundTripMs: 0,
  syncTokenTtlMs: 30 * 24 * 3_600_000,
};
