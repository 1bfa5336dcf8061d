// @requires minio
// @no-rerun
// @covers services/recovery/snapshots broker/runtime/snapshots
/** Tests snapshots of engine-hosted logs in an S3-compatible store. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { PostgresUnderTest, buildUrl } from '../log-engines/postgres-under-test.ts';
import {
  FREQUENT_SNAPSHOTS,
  START_MS,
  ChatPair,
  isTrimmed,
  loseDisk,
} from '../log-engines/snapshot-fixture.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { S3UnderTest } from './s3-under-test.ts';

describe('snapshots in an S3 store', () => {
  const store = new S3UnderTest();
  let postgres: PostgresUnderTest;
  let server: ServerUnderTest;

  before(async () => {
    [postgres] = await Promise.all([PostgresUnderTest.createPrimary(), store.start()]);
    const url = buildUrl([postgres]);
    const places = {
      PARLEY_LOG_URL: url,
      PARLEY_POSTGRES_URL: url.replace(/&schema=.*/, ''),
      PARLEY_MEDIA_S3_URL: store.url,
    };
    server = new ServerUnderTest({ env: { ...FREQUENT_SNAPSHOTS, ...places } });
    await server.start({}, START_MS);
  });
  after(async () => {
    await server.remove();
    await Promise.all([store.remove(), postgres.remove()]);
  });

  it('restore a node that lost everything', async () => {
    const chat = await ChatPair.create(server);
    await chat.sendUntil(() => isTrimmed(postgres, 'parley_log'));
    await loseDisk(server);
    const keys = await store.listKeys();
    assert.ok(keys.length > 4 && keys.every((key) => key.startsWith('snapshots/')), String(keys));
    await server.start({}, START_MS);
    await chat.assertContinues();
    assert.ok(!server.log.includes('parley-test-secret'));
  });
});
