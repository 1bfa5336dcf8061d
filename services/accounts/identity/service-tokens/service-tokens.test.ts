import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../../../core/testing/virtual-time.ts';
import { ServiceTokens } from './service-tokens.ts';

describe("an application's service token", () => {
  it('cannot have a scope that applies to the whole server', async () => {
    const store = { serviceTokens: { insert: async () => undefined } };
    const tokens = new ServiceTokens(store as never, new VirtualTime());
    const application = { id: 1, isConfined: true };
    const create = (...scopes: string[]) => tokens.create({ name: 'shop', scopes, application });
    await create('server');
    for (const scope of ['admin', 'edge', 'workspace'])
      await assert.rejects(create('server', scope), /scope applies to the whole server/);
  });
});
