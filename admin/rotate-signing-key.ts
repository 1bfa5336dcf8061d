/** `parley key rotate-signing`. The other nodes find the new key in the accounts database. */
import { ParleyError } from '../core/errors.ts';
import type { Config } from '../platform/config/config-table.ts';
import type { Fields } from '../proto/codec.ts';
import type { RotateSigningKeyResponse } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { IdentityService } from '../services/accounts/identity/identity.ts';

interface RotationOptions {
  readonly config: Pick<Config, 'accessTokenTtlMs'>;
  readonly identity: () => Pick<IdentityService, 'rotateSigningKey'> | undefined;
  /** Includes this node. */
  readonly nodes: readonly number[];
  readonly ping: (node: number) => Promise<unknown>;
}

export async function rotateSigningKey(
  options: RotationOptions,
): Promise<Fields<RotateSigningKeyResponse>> {
  const { config, nodes, ping } = options;
  const identity = options.identity();
  if (identity === undefined)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      'this node is not connected to the accounts database: run the command on a node that serves clients',
    );
  // An unreachable node must not prevent a rotation, because its loss can be the reason for the rotation.
  const pings = await Promise.allSettled(nodes.map((node) => ping(node)));
  const { keyId, createTimeMs } = await identity.rotateSigningKey();
  return {
    keyId,
    oldKeyExpireTimeMs: createTimeMs + config.accessTokenTtlMs,
    unreachableNodes: nodes.filter((_, i) => pings[i]?.status === 'rejected'),
  };
}
