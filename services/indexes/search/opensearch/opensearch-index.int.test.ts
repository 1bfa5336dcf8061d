import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'mocha';
import type { IndexDependencies } from '../index-worker.ts';
import { OpenSearchIndex } from './opensearch-index.ts';
import { parseSearchUrl } from '../../../../platform/outbound/search-url.ts';

describe('an index created under a previous host name', () => {
  const id = '0123456789abcdef';
  const engine = createServer((_, response) => response.end(`{"parley-${id}":{}}`));
  before(() => once(engine.listen(0, '127.0.0.1'), 'listening'));
  after(() => void engine.close());

  async function listWarnings(isMaintained: boolean): Promise<readonly object[]> {
    const warnings: object[] = [];
    const generation = { id, location: 'https://old.example/parley', state: 'created' };
    const dependencies = {
      database: { query: async () => [generation] },
      createPositions: () => ({ hasLiveWorkers: async () => isMaintained }),
      log: { warn: (_: string, fields: object) => warnings.push(fields) },
    } as unknown as IndexDependencies;
    const target = parseSearchUrl(`http://127.0.0.1:${(engine.address() as AddressInfo).port}`);
    await new OpenSearchIndex(target, dependencies).maintain();
    return warnings;
  }

  it('is reported once no node maintains it', async () => {
    assert.deepEqual(await listWarnings(true), []);
    assert.deepEqual(await listWarnings(false), [{ indexes: `parley-${id}` }]);
  });
});
