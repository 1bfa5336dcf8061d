/** Uploaded files and link previews. Gateways call the service through a proxy in server/node.ts. */
import { hasRole } from '../../platform/config/config.ts';
import { acceptsUploads } from '../../platform/config/media-settings.ts';
import type { ServiceDescriptor } from '../../platform/service/descriptor.ts';
import type { RevocationRule } from '../../platform/service/revocation-rules.ts';
import { derived, durable } from '../../platform/service/tables.ts';
import { COLLECTION_JOB, PROCESSING_JOB } from './contract.ts';

/** The files of deleted messages need no entry, because they follow the log. */
const REVOCATIONS: RevocationRule = {
  isMergedFromBackups: true,
  kinds: { 'file.deleted': { text: 'file deleted', isUndoneIf: "t.state <> 'gone'" } },
};

export const MEDIA = {
  schema: undefined,
  tables: {
    media: {
      ...durable(async () => (await import('./restore.ts')).MEDIA_RULE, 'exported', 'retained'),
      revocations: REVOCATIONS,
      leasedRows: "state = 'processing'",
      rekey: async () => (await import('./rekey.ts')).MEDIA_REKEY,
    },
    media_uses: durable(
      async () => (await import('./restore.ts')).MEDIA_USES_RULE,
      'exported',
      'noUserIds',
    ),
    lost_files: durable('keepNewest', 'administration', 'noUserIds'),
    media_positions: derived('noUserIds'),
    media_quotas: durable('rewindPerUser', 'administration', 'cascade'),
  },
  jobs: [PROCESSING_JOB, COLLECTION_JOB],
  // A connection outlasts the interval between polls of the processing queues, because connecting costs more than a poll.
  pool: { poolMax: 4, idleMs: 40_000 },
  gatewayCalls: [],
  adminCalls: [],
  stopMs: Infinity,
  isConfigured: (config) => hasRole(config, 'gateway') && acceptsUploads(config),
  startsBeforeGateway: true,
  load: async () => (await import('./media-runtime.ts')).MediaRuntime,
} as const satisfies ServiceDescriptor;
