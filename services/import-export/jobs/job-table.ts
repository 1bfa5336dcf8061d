/** Stores the single import job. Every change names the expected job and state, so concurrent nodes cannot both make it. */
import type { Database, Row, Value } from '../../../platform/database/database.ts';
import type { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { readBytes, readEnum, readNumber, readText } from '../../../platform/database/rows.ts';
import type { FileRef } from '../../media/ports.ts';
import {
  JOB_STATES,
  type Job,
  type JobDetails,
  type JobProgress,
  type JobState,
} from './contract.ts';
import { buildExpiryCheck } from '../../../platform/database/lease-expiry.ts';
import { buildLeaseEnd } from '../../../platform/jobs/lease.ts';
import { selectIfExists } from '../../../platform/database/optional-tables.ts';

export const LEASE_MS = 20_000;
const IS_EXPIRED = buildExpiryCheck('held_until', LEASE_MS);
const LEASE_END = buildLeaseEnd(LEASE_MS);
/** An upload, a dry run or a result is deleted after this long without activity. */
const EXPIRY = "now() + interval '24 hours'";
const IS_RUNNING = "state in ('checking', 'importing')";
const HAS_ENDED = "state in ('done', 'failed', 'canceled')";

/** Selects the job if a node must run it, or delete it or its archive. */
export const DUE_JOB: string = `import_jobs where case when ${IS_RUNNING} then ${IS_EXPIRED}
  else expires_at < now() or (${HAS_ENDED} and has_archive) end`;

export function toArchiveKey(jobId: string): string {
  return `import-${jobId}`;
}

/** The table may not exist. */
export async function hasUnfinishedJob(database: Database): Promise<boolean> {
  const [job] = await selectIfExists(database, 'import_jobs', `${HAS_ENDED} as has_ended`);
  return job?.['has_ended'] === false;
}

export class JobTable {
  readonly #database: Pick<Database, 'query'>;
  readonly #cipher: FieldCipher;

  constructor(database: Pick<Database, 'query'>, cipher: FieldCipher) {
    this.#database = database;
    this.#cipher = cipher;
  }

  async read(): Promise<Job | undefined> {
    return this.#toJob(await this.#run('read', 'table import_jobs'));
  }

  /** Replaces a job that has ended. Returns false if another job is active or still has its archive. */
  async insert(jobId: string, file: FileRef, details: JobDetails): Promise<boolean> {
    await this.#run('clear', `delete from import_jobs where ${HAS_ENDED} and not has_archive`);
    const text = `insert into import_jobs (job_id, state, details, upload_id, size_bytes, expires_at)
      values ($1, 'uploading', $2, $3, $4, ${EXPIRY}) on conflict do nothing returning 1`;
    const values = [jobId, this.#encrypt(jobId, details), file.uploadId, file.sizeBytes];
    return (await this.#run('insert', text, values)) !== undefined;
  }

  async postponeExpiry({ jobId }: Job): Promise<void> {
    const text = `update import_jobs set expires_at = ${EXPIRY} where job_id = $1 and state = 'uploading'`;
    await this.#run('postpone', text, [jobId]);
  }

  /** Call this before issuing a link. A part with links for different hashes could hold either content, so it keeps no hash. */
  async recordPartHash({ jobId }: Job, number: number, sha256: Uint8Array): Promise<void> {
    const text = `insert into import_parts values ($1, $2, $3)
      on conflict (job_id, number) do update set sha256 = '' where import_parts.sha256 <> $3`;
    await this.#run('record_part', text, [jobId, number, sha256]);
  }

  async listPartHashes({ jobId }: Job): Promise<ReadonlyMap<number, Uint8Array>> {
    const text = 'select number, sha256 from import_parts where job_id = $1';
    const rows = await this.#database.query({ name: 'import_jobs_list_parts', text }, [jobId]);
    return new Map(rows.map((row) => [readNumber(row, 'number'), readBytes(row, 'sha256')]));
  }

  /** Returns false if the job has left its state, or if `node` is given and has lost the lease. */
  async move(job: Job, state: JobState, details: JobDetails, node?: number): Promise<boolean> {
    const text = `update import_jobs set state = $3, details = $4, expires_at = ${EXPIRY},
        step = '', done = 0, total = 0, node = null, held_until = '-infinity'
      where job_id = $1 and state = $2 and ($5::integer is null or node = $5) returning 1`;
    const encrypted = this.#encrypt(job.jobId, { ...details, attempts: 0 });
    const values = [job.jobId, job.state, state, encrypted, node ?? null];
    return (await this.#run('move', text, values)) !== undefined;
  }

  /** A node that restarted takes its own lease back without waiting. */
  async claim(node: number): Promise<Job | undefined> {
    const text = `update import_jobs set node = $1, held_until = ${LEASE_END}
      where ${IS_RUNNING} and (${IS_EXPIRED} or node = $1) returning *`;
    return this.#toJob(await this.#run('claim', text, [node]));
  }

  /** Returns false if the job was canceled or another node took it over. */
  async renew(job: Job, node: number, { step, done, total }: JobProgress): Promise<boolean> {
    const text = `update import_jobs set held_until = ${LEASE_END}, step = $4, done = $5, total = $6
      where job_id = $1 and state = $2 and node = $3 returning 1`;
    const values = [job.jobId, job.state, node, step, done, total];
    return (await this.#run('renew', text, values)) !== undefined;
  }

  /** Returns false if the job was canceled or another node took it over. */
  async setAttempts(job: Job, node: number, attempts: number): Promise<boolean> {
    const text = `update import_jobs set details = $4, held_until = ${LEASE_END}
      where job_id = $1 and state = $2 and node = $3 returning 1`;
    const details = this.#encrypt(job.jobId, { ...job.details, attempts });
    return (await this.#run('attempts', text, [job.jobId, job.state, node, details])) !== undefined;
  }

  /** Deletes the archive of a job that has ended or expired, and then an expired job itself. */
  async sweep(removeArchive: (file: FileRef) => Promise<void>): Promise<void> {
    await this.#run(
      'expire',
      "update import_jobs set state = 'canceled' where state in ('uploading', 'ready') and expires_at < now()",
    );
    const row = await this.#run(
      'ended',
      `select job_id, upload_id, size_bytes from import_jobs where ${HAS_ENDED} and has_archive`,
    );
    if (row !== undefined) {
      await removeArchive(toFileRef(row));
      const text = `with parts as (delete from import_parts
          where job_id not in (select job_id from import_jobs where state = 'uploading'))
        update import_jobs set has_archive = false where job_id = $1`;
      await this.#run('removed', text, [readText(row, 'job_id')]);
    }
    await this.#run(
      'delete',
      'delete from import_jobs where not has_archive and expires_at < now()',
    );
  }

  async #run(name: string, text: string, values: readonly Value[] = []): Promise<Row | undefined> {
    const [row] = await this.#database.query({ name: `import_jobs_${name}`, text }, values);
    return row;
  }

  #encrypt(jobId: string, details: JobDetails): Uint8Array {
    return this.#cipher.seal(toArchiveKey(jobId), details);
  }

  #toJob(row: Row | undefined): Job | undefined {
    if (row === undefined) return undefined;
    const file = toFileRef(row);
    return {
      jobId: readText(row, 'job_id'),
      state: readEnum(row, 'state', JOB_STATES),
      file,
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- decode boundary
      details: this.#cipher.open(file.key, readBytes(row, 'details')) as JobDetails,
      progress: {
        step: readText(row, 'step'),
        done: readNumber(row, 'done'),
        total: readNumber(row, 'total'),
      },
    };
  }
}

function toFileRef(row: Row): FileRef {
  return {
    key: toArchiveKey(readText(row, 'job_id')),
    uploadId: readText(row, 'upload_id'),
    sizeBytes: readNumber(row, 'size_bytes'),
  };
}
