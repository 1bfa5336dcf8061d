/** Stores backups in a bucket on Amazon S3 or an S3-compatible service. */
import { createHash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2Output,
  PutObjectCommand,
  type S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { getErrorCode, wrapError, type ParleyError } from '../../../../core/errors.ts';
import type { BackupLocation, StoredFile } from '../contract.ts';
import { CREDENTIAL_FIXES, type S3Access } from '../../../../platform/outbound/s3-access.ts';
import { createS3Client } from '../../../../platform/outbound/s3-client.ts';
import { ProxyError } from '../../../../core/monitoring/diagnosis.ts';

export interface Bucket extends S3Access {
  readonly bucket: string;
  /** A path without leading or trailing slashes. May be empty. */
  readonly folder: string;
}

const IDLE_MS = 120_000;
const TRIES = 5;

export class S3Storage implements BackupLocation {
  readonly label: string;
  readonly #contentLabel: string;
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;

  /** `kept` is what to call the files in error messages. */
  constructor(to: Bucket, kept = 'backups', idleMs: number = IDLE_MS) {
    this.#contentLabel = kept;
    const { endpoint, bucket, folder } = to;
    this.#bucket = bucket;
    this.#prefix = folder === '' ? '' : `${folder}/`;
    this.label = `s3://${new URL(endpoint).host}/${bucket}${folder === '' ? '' : `/${folder}`}`;
    // Use an idle timeout so that slow uploads can still finish.
    this.#client = createS3Client(to, { pool: kept, maxAttempts: TRIES, socketTimeout: idleMs });
  }

  async read(name: string): Promise<Uint8Array | undefined> {
    try {
      return await this.#download(name);
    } catch (error) {
      if (isMissingObject(error)) return undefined;
      throw this.#toStorageError('read', error);
    }
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    // The object store checks this against the data it receives. We use MD5 because not every store supports the newer
    // checksum headers.
    const ContentMD5 = createHash('md5').update(bytes).digest('base64');
    const { length: ContentLength } = bytes;
    const command = { ...this.#toObjectParams(name), Body: bytes, ContentLength, ContentMD5 };
    await this.#client.send(new PutObjectCommand(command)).catch((error: unknown) => {
      throw this.#toStorageError('written to', error);
    });
  }

  /** Writes acknowledged by the bucket are already durable. */
  settle(): Promise<void> {
    return Promise.resolve();
  }

  async remove(name: string): Promise<void> {
    await this.#client
      .send(new DeleteObjectCommand(this.#toObjectParams(name)))
      .catch((error: unknown) => {
        // Amazon S3 returns 204 for a missing object, but Google Cloud Storage returns 404.
        if (!isMissingObject(error)) throw this.#toStorageError('written to', error);
      });
  }

  async *list(folder: string): AsyncGenerator<StoredFile> {
    for await (const { Contents = [] } of this.#listPages({ Prefix: `${this.#prefix}${folder}/` }))
      for (const { Key = '', Size = 0 } of Contents)
        yield { name: Key.slice(this.#prefix.length), bytes: Size };
  }

  async listFolders(): Promise<readonly string[]> {
    const names: string[] = [];
    for await (const page of this.#listPages({ Prefix: this.#prefix, Delimiter: '/' }))
      for (const { Prefix = '' } of page.CommonPrefixes ?? [])
        names.push(Prefix.slice(this.#prefix.length, -1));
    return names;
  }

  /** The library's retries end when the response headers arrive. */
  async #download(name: string): Promise<Uint8Array> {
    for (let attempt = 1; ; attempt++) {
      const { Body } = await this.#client.send(new GetObjectCommand(this.#toObjectParams(name)));
      try {
        return (await Body?.transformToByteArray()) ?? new Uint8Array(0);
      } catch (error) {
        if (attempt === TRIES) throw error;
      }
    }
  }

  async *#listPages(query: {
    readonly Prefix: string;
    readonly Delimiter?: string;
  }): AsyncGenerator<ListObjectsV2Output> {
    for (let ContinuationToken: string | undefined; ;) {
      const page = new ListObjectsV2Command({ Bucket: this.#bucket, ...query, ContinuationToken });
      const found = await this.#client.send(page).catch((error: unknown) => {
        throw this.#toStorageError('read', error);
      });
      yield found;
      ContinuationToken = found.NextContinuationToken;
      if (found.IsTruncated !== true || ContinuationToken === undefined) return;
    }
  }

  #toObjectParams(name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: `${this.#prefix}${name}` };
  }

  #toStorageError(what: string, cause: unknown): ParleyError {
    const name = cause instanceof Error ? cause.name : String(cause);
    const proxy = cause instanceof ProxyError ? cause.diagnosis : undefined;
    const code = proxy?.cause ?? getErrorCode(cause) ?? name;
    const advice =
      proxy?.fix ??
      ADVICE[name] ??
      'check that the object store is running and that its URL is correct';
    return wrapError(
      'BACKEND_UNAVAILABLE',
      `the ${this.#contentLabel} in ${this.label} cannot be ${what} (${code}): ${advice}`,
      cause,
    );
  }
}

function isMissingObject(error: unknown): boolean {
  return error instanceof S3ServiceException && /^(NoSuchKey|NotFound)$/.test(error.name);
}

const ADVICE: Readonly<Record<string, string>> = {
  ...CREDENTIAL_FIXES,
  NoSuchBucket: 'create the bucket first',
  AccessDenied: 'access denied: the key needs list, read, write and delete permissions',
  InvalidAccessKeyId: 'unknown access key',
  SignatureDoesNotMatch: 'the secret does not match the access key',
};
