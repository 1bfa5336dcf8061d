/** The test files that the suites of test.mjs take or leave by name. */

export const SPEED = 'tests/browser/speed.sys.test.ts';
export const LARGE = [
  'tests/browser/beside-load.sys.test.ts',
  'tests/browser/encrypted-search.sys.test.ts',
  'tests/browser/large.sys.test.ts',
];
/** Each screen as axe sees it, the whole walk over each carrier and before three nodes, and what takes its time by itself. */
export const BROWSER_LONG = [
  'tests/browser/access.sys.test.ts',
  'tests/browser/bots.sys.test.ts',
  'tests/browser/cards.sys.test.ts',
  'tests/browser/carriers.sys.test.ts',
  'tests/browser/cluster.sys.test.ts',
  'tests/browser/console.sys.test.ts',
  'tests/browser/console-cluster.sys.test.ts',
  'tests/browser/encryption.sys.test.ts',
  'tests/browser/face.sys.test.ts',
  'tests/browser/media.sys.test.ts',
  'tests/browser/outage.sys.test.ts',
  'tests/browser/privacy.sys.test.ts',
  'tests/browser/push.sys.test.ts',
  'tests/browser/sign-in.sys.test.ts',
  'tests/browser/site.sys.test.ts',
];

/** Tests that start many servers one after the other: `npm test` has to end within ten minutes. */
export const LONG = [
  'tests/system/access-matrix.sys.test.ts',
  'tests/system/backup.sys.test.ts',
  'tests/system/backup-kills.sys.test.ts',
  'tests/system/bots.sys.test.ts',
  'tests/system/capacity.sys.test.ts',
  'tests/system/conformance-run.sys.test.ts',
  'tests/system/containers.sys.test.ts',
  'tests/system/consumers.sys.test.ts',
  'tests/system/copied-accounts.sys.test.ts',
  'tests/system/life.sys.test.ts',
  'tests/system/life-refusals.sys.test.ts',
  'tests/system/released.sys.test.ts',
  'tests/system/events.sys.test.ts',
  'tests/system/events-kills.sys.test.ts',
  'tests/system/governance.sys.test.ts',
  'tests/system/history.sys.test.ts',
  'tests/system/identity-nodes.sys.test.ts',
  'tests/system/media-processing.sys.test.ts',
  'tests/system/monitoring.sys.test.ts',
  'tests/system/operator.sys.test.ts',
  'tests/system/privacy.sys.test.ts',
  'tests/system/projections.sys.test.ts',
  'tests/system/projector.sys.test.ts',
  'tests/system/provider-accounts.sys.test.ts',
  'tests/system/push.sys.test.ts',
  'tests/system/push-group.sys.test.ts',
  'tests/system/push-kills.sys.test.ts',
  'tests/system/recovered.sys.test.ts',
  'tests/system/sealed-names.sys.test.ts',
  'tests/system/search.sys.test.ts',
  'tests/system/second-factors.sys.test.ts',
  'tests/system/telemetry.sys.test.ts',
  'tests/system/webhooks.sys.test.ts',
];
export const CLUSTER_LONG = [
  'tests/cluster/accounts.sys.test.ts',
  'tests/cluster/backup.sys.test.ts',
  'tests/cluster/carriers.sys.test.ts',
  'tests/cluster/joining.sys.test.ts',
  'tests/cluster/media.sys.test.ts',
  'tests/cluster/operator.sys.test.ts',
  'tests/cluster/presence.sys.test.ts',
  'tests/cluster/projections.sys.test.ts',
  'tests/cluster/push.sys.test.ts',
  'tests/cluster/recovery.sys.test.ts',
  'tests/cluster/roles.sys.test.ts',
  'tests/cluster/wrong-disks.sys.test.ts',
];

/** Proofs of the broker that take the processor for long: what else stands beside them is tried in `npm test`. */
export const PROOFS = [
  'broker/consensus/proof/lost-disks.test.ts',
  'broker/consensus/proof/mutants.test.ts',
  'broker/runtime/catching-up.test.ts',
  'broker/runtime/cluster-comparison.test.ts',
  'tests/sim/lives.test.ts',
];

export const MACHINES = 'tests/cluster/machines.sys.test.ts';

export const BROWSER_S3 = 'tests/browser/s3.sys.test.ts';

export const MLS_VECTORS = 'clients/sdk/src/e2ee/vectors.test.ts';

export const LOGS_IN_KAFKA = 'tests/log-engines/kafka.sys.test.ts';

export const UWS = 'gateways/websocket/uws-socket.test.ts';
