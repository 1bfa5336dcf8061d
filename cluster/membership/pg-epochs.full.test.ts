// @gate
// @group cluster-links
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { PgEpochs } from './pg-epochs.ts';

describe('epochs in PostgreSQL', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-epochs-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  let epochs: PgEpochs | undefined;

  after(async () => {
    await epochs?.stop();
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  it('start at 0, only increase, are separate for each cluster, and are not 0 during an outage', async () => {
    epochs = new PgEpochs(formatPostgresUrl(await postgres.start()));
    assert.equal(await epochs.read('aa'), 0);
    await epochs.raise('aa', 5_000_000_000);
    await epochs.raise('aa', 7);
    assert.deepEqual([await epochs.read('aa'), await epochs.read('bb')], [5_000_000_000, 0]);
    await epochs.raise('aa', 5_000_000_001);
    assert.equal(await epochs.read('aa'), 5_000_000_001);
    await postgres.stop();
    await assert.rejects(epochs.read('aa'), { reason: 'BACKEND_UNAVAILABLE' });
  });
});
