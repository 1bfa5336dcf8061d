// @requires git-history minio seaweedfs
// @covers services/media/encrypted-uploads services/media/bucket- services/import-export/jobs services/import-export/export/held-
/** Tests an import's upload, held exports and the encryption check in a real bucket. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MIB } from '../../core/units.ts';
import { PART_BYTES } from '../../services/media/ports.ts';
import { getRelease } from '../../tools/releases.ts';
import { ApplicationsFixture } from '../system/applications/fixture.ts';
import { testHeldExports } from '../system/privacy/held-exports-contract.ts';
import {
  countImported,
  createZip,
  ImportJobClient,
  makeAdmin,
  type JobJson,
} from '../harness/users/import-job-client.ts';
import { MediaClient, sha256, type Json, type PieceLink } from '../harness/users/media-client.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from '../upgrade/upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from '../upgrade/versions.ts';
import { S3UnderTest } from './s3-under-test.ts';

interface Export {
  readonly zip: Buffer;
  readonly file: Blob;
  /** Appears in every piece, but in nothing that the import stores. */
  readonly marker: string;
}

/** The export has two parts, and its attachment spans both. */
async function createExport(): Promise<Export> {
  const [marker, name] = [randomUUID(), `c${randomBytes(4).toString('hex')}`];
  const padding = randomBytes(PART_BYTES - MIB);
  const tail = randomBytes(MIB);
  for (const bytes of [padding, tail])
    for (let at = 0; at + marker.length < bytes.length; at += 10_000) bytes.write(marker, at);
  const zip = await createZip({
    '__uploads/F8/unused.bin': padding,
    '__uploads/F1/a.bin': randomBytes(1.5 * MIB),
    '__uploads/F9/unused.bin': tail,
    'users.json': [{ id: name, name }],
    'groups.json': [{ id: name, name, members: [name] }],
    [`${name}/2020-09-13.json`]: [
      { user: name, ts: '1600000000.000100', files: [{ id: 'F1', name: 'a.bin' }] },
    ],
  });
  return { zip, file: new Blob([new Uint8Array(zip)]), marker };
}

async function signUpAdmin(server: ServerUnderTest): Promise<ImportJobClient> {
  const admin = await new RestUser(server.url, 'importer').signUp();
  await makeAdmin(server.dataDir, admin.name);
  return new ImportJobClient(admin, server.url);
}

function createJob(jobs: ImportJobClient, { file }: Export): Promise<JobJson> {
  return jobs.call('CreateImportJob', { fileName: 'export.zip', sizeBytes: file.size });
}

async function runImport(jobs: ImportJobClient, { jobId }: JobJson): Promise<void> {
  await jobs.call('CheckImportJob', { jobId });
  const ready = await jobs.waitUntilIdle();
  assert.equal(ready.state, 'ready', ready.error);
  await jobs.call('StartImportJob', { jobId });
  const done = await jobs.waitUntilIdle();
  const counts = [countImported(done, 'messages'), countImported(done, 'files')];
  assert.deepEqual([done.state, ...counts], ['done', 1, 1], done.error);
}

function waitForCleanup(store: S3UnderTest): Promise<unknown> {
  const isClean = async (): Promise<boolean> =>
    !(await store.listKeys()).some((key) => key.includes('import-'));
  return waitFor(isClean, 'the export to be deleted', { timeoutMs: 60_000 });
}

for (const product of ['MinIO', 'SeaweedFS'] as const)
  describe(`a bucket in ${product}`, () => {
    const store = new S3UnderTest(product);
    let fixture: ApplicationsFixture;
    let jobs: ImportJobClient;

    before(async () => {
      await store.start();
      fixture = await ApplicationsFixture.start({ PARLEY_MEDIA_S3_URL: store.url });
      jobs = await signUpAdmin(fixture.server);
    });
    after(async () => {
      await fixture.stop();
      await store.remove();
    });

    const createLink = (
      { jobId }: JobJson,
      number: number,
      part: Buffer,
    ): Promise<PieceLink & { readonly pieces: PieceLink }> =>
      jobs.call('CreateImportPartLink', { jobId, number, sha256: sha256(part).toString('base64') });
    const listHashes = async (): Promise<unknown[]> =>
      (await jobs.call<{ parts: Json[] }>('GetImportJob')).parts.map((part) => part['sha256']);

    if (product === 'MinIO') testHeldExports(() => fixture);

    describe('for an import', () => {
      it('never receives the plaintext of an export, which resumes after a restart', async () => {
        const source = await createExport();
        const [first, second] = [
          source.zip.subarray(0, PART_BYTES),
          source.zip.subarray(PART_BYTES),
        ];
        const job = await createJob(jobs, source);
        const client = new MediaClient(fixture.server, '', '');
        await jobs.sendPart(job, source.file, 1);
        const { pieces } = await createLink(job, 2, second);
        assert.equal(await client.putPiece(pieces, 0, second.subarray(0, MIB)), 204);
        assert.ok((await store.listKeys()).some((key) => key.startsWith('pieces/import-')));
        assert.equal(store.hasOnDisk(source.marker), false);

        await fixture.server.kill();
        await fixture.server.start({}, 120_000);
        assert.deepEqual(await listHashes(), [sha256(first).toString('base64')]);
        const resumed = (await createLink(job, 2, second)).pieces;
        assert.equal(resumed.offset, MIB);
        assert.equal(await client.putPiece(resumed, MIB, second.subarray(MIB)), 204);
        await jobs.call('CheckImportJob', { jobId: job.jobId });
        assert.equal(store.hasOnDisk(source.marker), false);
        await runImport(jobs, job);
        await waitForCleanup(store);
        assert.deepEqual(await fixture.runSql('select from import_parts'), []);

        const user = await MediaClient.signUp(fixture.server, 'plain');
        await user.upload(second, { mimeType: 'application/zip' });
        assert.equal(store.hasOnDisk(source.marker), true, 'the search finds an ordinary upload');
      });

      it('does not mistake the part of another export for a stored one, and deletes a canceled upload', async () => {
        const source = await createExport();
        const job = await createJob(jobs, source);
        const client = new MediaClient(fixture.server, '', '');
        await jobs.sendPart(job, source.file, 1);
        const other = randomBytes(PART_BYTES);
        const link = await createLink(job, 1, other);
        assert.deepEqual(await listHashes(), [undefined]);
        assert.equal(await client.putPart(link, source.zip, PART_BYTES), 400);
        assert.equal(await client.putPart(link, source.zip, PART_BYTES + 1), 413);
        assert.equal(await client.putPiece(link.pieces, 0, other.subarray(0, MIB)), 204);
        await jobs.call('CancelImportJob', { jobId: job.jobId });
        await waitForCleanup(store);
      });

      it('accepts a part at its link as given, as scripts for a bucket expect', async () => {
        await fixture.server.kill();
        await fixture.server.start({ PARLEY_PUBLIC_URL: fixture.server.url }, 120_000);
        const source = await createExport();
        const job = await createJob(jobs, source);
        const body = source.zip.subarray(0, PART_BYTES);
        const link = await createLink(job, 1, body);
        const headers = (link.headers ?? []).map(({ name, value = '' }): [string, string] => [
          name,
          value,
        ]);
        const response = await fetch(link.url, { method: 'PUT', headers, body: Buffer.from(body) });
        assert.equal(response.status, 204);
        await jobs.call('CancelImportJob', { jobId: job.jobId });
        await waitForCleanup(store);
      });
    });

    // This suite comes last, because the store's encryption would hide plaintext from the others.
    describe('without encryption', () => {
      it('gets a warning from doctor until it encrypts', async () => {
        const checkServices = async (): Promise<string> => {
          const { checks } = await fixture.admin.checkHealth({});
          const { status, notes } = checks.find(({ name }) => name === 'services') ?? assert.fail();
          return [status, ...notes].join(' ');
        };
        assert.match(
          await checkServices(),
          /^passed In the S3 bucket .* does not encrypt new files/,
        );
        await store.enableEncryption();
        assert.equal(await checkServices(), 'passed');
        assert.ok(!(await store.listKeys()).some((key) => key.startsWith('doctor-')));
      });
    });
  });

describe('an export that 0.6.0 began to upload to a bucket', () => {
  const store = new S3UnderTest();
  let server: ServerUnderTest;

  before(async () => {
    await store.start();
    server = new ServerUnderTest({ env: { PARLEY_MEDIA_S3_URL: store.url } });
  });
  after(async () => {
    await server.remove();
    await store.remove();
  });

  it('is imported after the upgrade, and new uploads are encrypted', async () => {
    const released = await extractRelease(getRelease('0.6.0').commit);
    const beginUpload = async (): Promise<Export & { readonly job: JobJson }> => {
      const source = await createExport();
      const job = await createJob(jobs, source);
      await jobs.sendPart(job, source.file, 1);
      return { ...source, job };
    };
    await startVersion(server, released);
    const jobs = await signUpAdmin(server);

    const begun = await beginUpload();
    assert.equal(store.hasOnDisk(begun.marker), true);
    await server.stop();
    await startVersion(server, CURRENT_VERSION);
    await jobs.sendPart(begun.job, begun.file, 2);
    await runImport(jobs, begun.job);
    await waitForCleanup(store);

    assert.equal(store.hasOnDisk((await beginUpload()).marker), false);
  });
});
