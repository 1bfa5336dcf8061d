/** The admin.v1 handlers for import jobs. Any node can handle any call, because the database and the file store are shared. */
import { randomUUID } from 'node:crypto';
import { UNCLEAR_CHOICES } from '../import/access/contract.ts';
import { MISSING_MESSAGE_CHOICES } from '../contract.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type { Clock } from '../../../core/clock.ts';
import { ParleyError, toParleyError, fieldError } from '../../../core/errors.ts';
import { normalizeFileName } from '../../../core/rules/file-name.ts';
import type { Fields } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/admin/v1/import_jobs_pb.ts';
import type { AdminHandlers } from '../../../platform/service/admin-calls.ts';
import {
  countParts,
  getPartSize,
  LINK_TTL_MS,
  PART_BYTES,
  type FileRef,
  type FileStore,
  type Part,
} from '../../media/ports.ts';
import { isEncryptedUpload, type EncryptedUploads } from '../../media/encrypted-uploads.ts';
import type { UploadPieces } from '../../media/upload-pieces.ts';
import type { Job, JobChoices, JobDetails, JobHost, JobReview, JobState } from './contract.ts';
import type { JobRunner } from './job-runner.ts';
import { toArchiveKey, type JobTable } from './job-table.ts';

type ImportJobHandlers = Pick<
  AdminHandlers,
  `${'create' | 'get' | 'check' | 'start' | 'cancel'}ImportJob` | 'createImportPartLink'
>;

interface ImportJobsOptions extends Pick<JobHost, 'requireSpace'> {
  readonly table: JobTable;
  readonly runner: Pick<JobRunner, 'wake'>;
  readonly files: Pick<FileStore, 'begin' | 'createPartLink'>;
  readonly uploads: EncryptedUploads;
  /** Whether a new upload passes through the server, which encrypts it. */
  readonly encryptsUploads: boolean;
  readonly publicUrl: string;
  readonly pieces: Pick<UploadPieces, 'createLink' | 'createPartLink'>;
  /** Returns '' if there is no such user or address. */
  readonly findEmail: (username: string) => Promise<string>;
  readonly clock: Clock;
}

const ARCHIVE_GB_MAX = 20;
const SHA256_BYTES = 32;
const SLACK_TOKEN = /^[\w.-]{0,500}$/;
const ENDED: ReadonlySet<JobState> = new Set(['done', 'failed', 'canceled']);

export class ImportJobs implements ImportJobHandlers {
  readonly #options: ImportJobsOptions;

  constructor(options: ImportJobsOptions) {
    this.#options = options;
  }

  readonly createImportJob: ImportJobHandlers['createImportJob'] = async (request) => {
    const { table, files, uploads, encryptsUploads, requireSpace } = this.#options;
    const { sizeBytes } = request;
    if (sizeBytes <= 0)
      throw new ParleyError('BAD_FIELD', 'the file is empty: download the export again');
    if (sizeBytes > ARCHIVE_GB_MAX * 1e9)
      throw new ParleyError(
        'PAYLOAD_TOO_LARGE',
        `the file is larger than ${ARCHIVE_GB_MAX} GB: run parley import on the server instead`,
      );
    await table.sweep((file) => uploads.remove(file));
    if (!ENDED.has((await table.read())?.state ?? 'done')) throw busyError();
    // The archive and the files imported from it are stored side by side.
    await requireSpace(0, 2 * sizeBytes);
    const jobId = randomUUID();
    const key = toArchiveKey(jobId);
    const store = encryptsUploads ? uploads : files;
    const file = { key, uploadId: await store.begin(key), sizeBytes };
    const fileName = normalizeFileName(request.fileName) || 'export';
    if (await table.insert(jobId, file, { fileName }))
      return { jobId, state: 'uploading', fileName, sizeBytes, partBytes: PART_BYTES };
    await uploads.remove(file);
    throw busyError();
  };

  readonly getImportJob: ImportJobHandlers['getImportJob'] = async ({ operator }) => {
    const { table } = this.#options;
    const job = await table.read();
    if (job === undefined) return {};
    const { review, choices } = job.details;
    if (job.state === 'uploading') {
      const stored = await this.#listParts(job.file);
      const hashes = isEncryptedUpload(job.file) ? await table.listPartHashes(job) : undefined;
      const parts = stored.map(({ number, sha256 }) => ({
        number,
        sha256: hashes === undefined ? sha256 : hashes.get(number),
      }));
      return { ...toResponse(job), parts };
    }
    if (job.state !== 'ready' || review === undefined) return toResponse(job);
    const suggestedKey = await this.#suggest(review, operator);
    return { ...toResponse(job), review, choices, suggestedKey, callerUsername: operator };
  };

  readonly createImportPartLink: ImportJobHandlers['createImportPartLink'] = async (request) => {
    const { table, files, pieces, clock } = this.#options;
    const { number, sha256 } = request;
    const job = await this.#require(request.jobId, 'uploading');
    const count = countParts(job.file.sizeBytes);
    if (number < 1 || number > count) throw badField('number', `must be between 1 and ${count}`);
    if (sha256.length !== SHA256_BYTES) throw badField('sha256', 'must have 32 bytes');
    await table.postponeExpiry(job);
    // The hash keeps out the pieces of another export of the same size.
    const grant = { file: job.file, number, sha256: Buffer.from(sha256).toString('base64') };
    if (isEncryptedUpload(job.file)) {
      await table.recordPartHash(job, number, sha256);
      const link = pieces.createPartLink(grant);
      // Scripts expect a bucket's part link to be an absolute URL.
      const url = this.#options.publicUrl.replace(/\/$/, '') + link.url;
      return { ...link, url, pieces: await pieces.createLink(grant) };
    }
    const part = { number, sha256, sizeBytes: getPartSize(job.file.sizeBytes, number) };
    const { url, headers } = await files.createPartLink(
      job.file,
      part,
      Math.floor(clock.nowMs()) + LINK_TTL_MS,
    );
    return {
      number,
      url,
      headers: Object.entries(headers).map(([name, value]) => ({ name, value })),
      pieces: await pieces.createLink(grant),
    };
  };

  readonly checkImportJob: ImportJobHandlers['checkImportJob'] = async ({ jobId }) => {
    const { uploads } = this.#options;
    const job = await this.#require(jobId);
    // The caller may be retrying after a lost response.
    if (job.state !== 'uploading') return toResponse(job);
    if (!(await uploads.has(job.file))) {
      const stored = await this.#listParts(job.file);
      const parts = stored.filter(
        ({ number, sizeBytes }) => sizeBytes === getPartSize(job.file.sizeBytes, number),
      );
      const missing = countParts(job.file.sizeBytes) - parts.length;
      if (missing > 0)
        throw new ParleyError(
          'BAD_FIELD',
          `the upload lacks ${missing} of its parts: choose the file again to continue`,
        );
      await uploads.finish(job.file, parts);
    }
    return this.#move(job, 'checking', job.details);
  };

  readonly startImportJob: ImportJobHandlers['startImportJob'] = async (request) => {
    const choices = { ...request, fetchLinks: request.fetchLinks ?? true };
    const job = await this.#require(choices.jobId, 'ready');
    checkChoices(choices, job.details.review);
    return this.#move(job, 'importing', { ...job.details, error: undefined, choices });
  };

  readonly cancelImportJob: ImportJobHandlers['cancelImportJob'] = async ({ jobId }) => {
    const job = await this.#require(jobId);
    if (ENDED.has(job.state)) return toResponse(job);
    return this.#move(job, 'canceled', { fileName: job.details.fileName });
  };

  async #require(jobId: string, state?: JobState): Promise<Job> {
    const job = await this.#options.table.read();
    if (job?.jobId === jobId && job.state === (state ?? job.state)) return job;
    throw changedError();
  }

  async #move(job: Job, state: JobState, details: JobDetails): Promise<Fields<pb.ImportJob>> {
    const { table, runner } = this.#options;
    if (!(await table.move(job, state, details))) throw changedError();
    runner.wake();
    return toResponse({ ...job, state, details });
  }

  /** A bucket may have discarded the upload. */
  #listParts(file: FileRef): Promise<readonly Part[]> {
    return this.#options.uploads.listParts(file).catch((thrown: unknown) => {
      if (toParleyError(thrown).reason === 'MEDIA_UNKNOWN') return [];
      throw thrown;
    });
  }

  async #suggest({ people }: JobReview, username: string): Promise<string> {
    const address = (await this.#options.findEmail(username)).toLowerCase();
    const person =
      people.find(({ email }) => email !== '' && email.toLowerCase() === address) ??
      people.find((each) => each.username.toLowerCase() === username);
    return person?.key ?? '';
  }
}

function checkChoices(choices: JobChoices, review: JobReview | undefined): void {
  const { existing, ownKey, operator, slackToken } = choices;
  const { people = [], takenUsernames = [], knownPeople = 0 } = review ?? {};
  if (knownPeople > 0 && !choices.sameSource)
    throw badField(
      'sameSource',
      'must be true, because an earlier import has some of these people: if this export is from another server, run "parley import" with --source',
    );
  const needsChoice = (review?.unclearAccess ?? 0) > 0 || choices.unclearAccess !== '';
  if (needsChoice && !UNCLEAR_CHOICES.some((choice) => choice === choices.unclearAccess))
    throw badField('unclearAccess', 'must be keep or remove: the dry run lists the unclear access');
  const lacksMessages = (review?.missingMessages ?? 0) > 0 || choices.missingMessages !== '';
  if (lacksMessages && !MISSING_MESSAGE_CHOICES.some((each) => each === choices.missingMessages))
    throw badField('missingMessages', 'must be keep or delete: the dry run lists the messages');
  const isOptional = existing === '' && takenUsernames.every((name) => name === operator);
  if (existing !== 'same' && existing !== 'new' && !isOptional)
    throw badField('existing', 'must be same or new, because some usernames already exist');
  if (ownKey !== '' && !people.some(({ key }) => key === ownKey))
    throw badField('ownKey', 'is not a person in the export');
  if (!SLACK_TOKEN.test(slackToken))
    throw fieldError('slackToken', 'this is not a Slack token: copy it again');
}

function toResponse({ jobId, state, file, details, progress }: Job): Fields<pb.ImportJob> {
  const { fileName, error, summary } = details;
  return {
    ...{ jobId, state, fileName, error, sizeBytes: file.sizeBytes, partBytes: PART_BYTES },
    ...progress,
    ...((state === 'ready' || state === 'done') && { summary }),
  };
}

function busyError(): ParleyError {
  return new ParleyError(
    'VERSION_CONFLICT',
    'another import is in progress: wait for it to finish, or cancel it',
  );
}

function changedError(): ParleyError {
  return new ParleyError(
    'VERSION_CONFLICT',
    'this import was canceled, has expired or has moved on to its next step: reload the page',
  );
}
