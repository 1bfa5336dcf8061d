import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { getCodec, type Fields } from '../../../proto/codec.ts';
import * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { UNCHANGED_BUILT_IN } from '../../accounts/applications/application-table.ts';
import { createApplicationHandlers } from './application-handlers.ts';

const codec = getCodec(pb.UpdateApplicationRequestSchema);
const load = async () => ({ application: UNCHANGED_BUILT_IN, isDeleted: false, changed: true });
const handlers = createApplicationHandlers(
  () => ({ get: load, update: load }),
  () => undefined,
);

/** Returns the additional scopes that the change required. */
async function update(
  id: number,
  change: Fields<pb.UpdateApplicationRequest> = {},
): Promise<string[]> {
  const scopes: string[] = [];
  await handlers.updateApplication(codec.decode(codec.encode(change)), {
    application: { ...UNCHANGED_BUILT_IN, id },
    addTarget: () => undefined,
    hasScope: () => true,
    requireScope: (scope) => void scopes.push(scope),
  });
  return scopes;
}

describe("a backend's change to its settings", () => {
  it('requires the scopes for the access that the settings give', async () => {
    assert.deepEqual(await update(1, { policy: {} }), []);
    assert.deepEqual(await update(1, { jwt: {} }), ['users:tokens', 'users:write']);
    assert.deepEqual(await update(1, { sendHook: {} }), ['messages:read', 'moderate']);
  });

  it('leaves capacity for other applications and for the operator', async () => {
    const countAccepted = async (getId: (i: number) => number): Promise<number> => {
      const results = await Promise.allSettled(
        Array.from({ length: 256 }, (_, i) => update(getId(i))),
      );
      return results.filter(({ status }) => status === 'fulfilled').length;
    };
    assert.equal(await countAccepted(() => 1), 64);
    assert.equal(await countAccepted((i) => i), 128);
  });
});
