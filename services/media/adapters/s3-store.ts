/**
 * Stores files in an S3 bucket. Clients upload parts and download files using presigned URLs. If the store supports
 * SHA-256 checksums on parts, each upload URL requires the part's hash. We probe for checksum support before the first
 * upload. The pieces of a part are temporary objects named `pieces/<key>.<position>`. A presigned URL cannot be revoked,
 * so a file whose links must end is moved to `<key>.unlinked`.
 */
import { createHash, randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CopyObjectCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetBucketEncryptionCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  ListPartsCommand,
  PutObjectCommand,
  type S3Client,
  S3ServiceException,
  UploadPartCommand,
  UploadPartCopyCommand,
  type _Object as StoredObject,
  type Part as StoredPart,
  type UploadPartCommandInput,
} from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { sameBytes } from '../../../core/bytes.ts';
import { ParleyError, ignoreReason } from '../../../core/errors.ts';
import { formatDisposition } from '../disposition.ts';
import {
  LINK_TTL_MS,
  OWNER_MARKER,
  PIECE_BYTES_MIN,
  getPartSize,
  countParts,
  type ByteRange,
  type FileRef,
  type ProbedStore,
  type Part,
  type PartLink,
  type PieceStore,
  type ServeOptions,
} from '../ports.ts';
import { ProxyError } from '../../../core/monitoring/diagnosis.ts';
import { parseS3Access } from '../../../platform/outbound/s3-access.ts';
import { createS3Client } from '../../../platform/outbound/s3-client.ts';
import { outboundFetch } from '../../../platform/outbound/outbound-fetch.ts';

export interface S3StoreOptions {
  /** The timeout for each response, and for each chunk of a download. */
  readonly deadlineMs?: number;
  /** Skips the checksum probe, which a process does not need if it only uses `put`. */
  readonly withoutChecksums?: boolean;
}

const CHECKSUM = 'x-amz-checksum-sha256';
/** The ID prefix that marks an upload as not using checksums, so that all nodes handle the rest of the upload the same way. */
const UNCHECKED = 'unchecked:';
const PIECES = 'pieces/';
/** A bucket may hold other data under the same prefix. */
const PIECE_KEY = /^pieces\/([\w-]+-)?[\da-f-]{36}\.\d+$/;
const UNLINKED = '.unlinked';
/** The store copies this much well within the deadline. */
const COPY_BYTES = 128 * 1024 * 1024;
const DEADLINE_MS = 20_000;
/** Allows for the library's three attempts and the pauses between them. */
const DEADLINES_PER_CALL = 4;
const RETRY_PAUSES_MS = 1_000;
const PROBE_MS = 3_000;

export class S3Store implements ProbedStore {
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #now: () => number;
  readonly #deadlineMs: number;
  #hasChecksums: Promise<boolean> | undefined;
  #isVersioned = false;
  readonly pieces: PieceStore = {
    list: async (key) => {
      const prefix = toPieceKey(key, '');
      return (await this.#listObjects(prefix))?.map(({ Key = '', Size = 0 }) => ({
        position: Number(Key.slice(prefix.length)),
        sizeBytes: Size,
      }));
    },
    put: (key, position, bytes) => this.#putObject(toPieceKey(key, position), bytes),
    read: (key, position) =>
      buffer(this.read({ key: toPieceKey(key, position) })).catch(ignoreMissing),
    remove: (key, position) => this.#deleteObject(toPieceKey(key, position)),
    removeOrphans: async (beforeMs) => {
      for (const { Key = '', LastModified } of (await this.#listObjects(PIECES)) ?? [])
        if (PIECE_KEY.test(Key) && Number(LastModified) < beforeMs) await this.#deleteObject(Key);
    },
  };

  /** `url` has the form of PARLEY_MEDIA_S3_URL. */
  constructor(url: string, nowMs: () => number, options: S3StoreOptions = {}) {
    const parsed = new URL(url);
    this.#bucket = parsed.pathname.slice(1).replace(/\/$/, '');
    this.#now = nowMs;
    this.#deadlineMs = options.deadlineMs ?? DEADLINE_MS;
    if (options.withoutChecksums === true) this.#hasChecksums = Promise.resolve(false);
    // An idle timeout would cut off slow readers of `read`.
    this.#client = createS3Client(parseS3Access(parsed), {
      pool: 'files',
      requestTimeout: this.#deadlineMs,
    });
  }

  /** True once a deletion has left the object's content in the bucket, as an older version. */
  get isVersioned(): boolean {
    return this.#isVersioned;
  }

  /** Uses its own connection, so that a busy pool does not look like an outage. */
  async probe(): Promise<void> {
    const command = new HeadObjectCommand(this.#toObjectParams(OWNER_MARKER));
    const request = async (): Promise<void> => {
      const url = await getSignedUrl(this.#client, command);
      const signal = AbortSignal.timeout(Math.min(PROBE_MS, this.#deadlineMs));
      const { status } = await outboundFetch(url, { method: 'HEAD', redirect: 'manual', signal });
      if (status >= 500) throw new DOMException('the probe failed', `HTTP ${status}`);
      if (status >= 300 && status !== 404) await this.#checkAccess();
    };
    await request()
      .catch(request)
      .catch((error: unknown) => {
        throw toStoreError(error instanceof TypeError ? error.cause : error);
      });
  }

  async begin(key: string): Promise<string> {
    this.#hasChecksums ??= this.#probeChecksums().catch((error: unknown) => {
      this.#hasChecksums = undefined;
      throw error;
    });
    return this.#createUpload(key, await this.#hasChecksums);
  }

  verifiesHashes({ uploadId }: FileRef): boolean {
    return !uploadId.startsWith(UNCHECKED);
  }

  /** The store rejects a link as soon as the temporary credentials that signed it expire. */
  async limitLinkExpiry(wantedMs: number): Promise<number> {
    const { expiration } = await this.#client.config.credentials().catch((cause: unknown) => {
      throw toStoreError(cause);
    });
    if (expiration === undefined) return wantedMs;
    const endMs = Math.floor(expiration.getTime() / 1000) * 1000;
    // The library keeps returning expired credentials while it cannot renew them.
    if (endMs <= this.#now())
      throw toStoreError(new DOMException('the credentials expired', 'CredentialsProviderError'));
    return Math.min(wantedMs, endMs);
  }

  async createPartLink(file: FileRef, part: Part, wantedMs: number): Promise<PartLink> {
    const expiresMs = await this.limitLinkExpiry(wantedMs);
    const nowMs = this.#now();
    const input = this.#toPartParams(file, part);
    const url = await getSignedUrl(this.#client, new UploadPartCommand(input), {
      expiresIn: Math.max(1, Math.ceil((expiresMs - nowMs) / 1000)),
      signingDate: new Date(nowMs),
      // Keep the checksum as a header so that it is signed and the store verifies the uploaded bytes against it.
      unhoistableHeaders: new Set([CHECKSUM]),
    });
    const { ChecksumSHA256: checksum } = input;
    return { url, headers: checksum === undefined ? {} : { [CHECKSUM]: checksum } };
  }

  async put(file: FileRef, part: Part, bytes: Uint8Array): Promise<void> {
    const md5 = this.verifiesHashes(file)
      ? {}
      : { ContentMD5: createHash('md5').update(bytes).digest('base64') };
    const command = new UploadPartCommand({
      ...this.#toPartParams(file, part),
      ...md5,
      Body: bytes,
    });
    await this.#call((options) => this.#client.send(command, options));
  }

  async listParts(file: FileRef): Promise<readonly Part[]> {
    const stored = await this.#getStoredParts(file);
    if (stored === 'finished')
      return Array.from({ length: countParts(file.sizeBytes) }, (_, i) => ({
        number: i + 1,
        sizeBytes: getPartSize(file.sizeBytes, i + 1),
        sha256: new Uint8Array(0),
      }));
    return stored.map(({ PartNumber, Size, ChecksumSHA256 }) => ({
      number: PartNumber ?? 0,
      sizeBytes: Size ?? 0,
      sha256: Buffer.from(ChecksumSHA256 ?? '', 'base64'),
    }));
  }

  async finish(file: FileRef): Promise<void> {
    // A piece that cannot be removed now is removed as an orphan.
    await Promise.all([
      this.#completeUpload(file),
      this.#removePieces(file).catch(() => undefined),
    ]);
  }

  async #completeUpload(file: FileRef): Promise<void> {
    const stored = await this.#getStoredParts(file);
    if (stored === 'finished') return;
    const Parts = stored.map(({ PartNumber, ETag, ChecksumSHA256 }) => ({
      PartNumber,
      ETag,
      ...(this.verifiesHashes(file) ? { ChecksumSHA256 } : {}),
    }));
    const command = new CompleteMultipartUploadCommand({
      ...this.#toUploadParams(file),
      MultipartUpload: { Parts },
    });
    await this.#call((options) => this.#client.send(command, options));
  }

  /**
   * The URL is deterministic for given arguments and credentials, so caches always see the same URL. `Expires` makes cached
   * copies expire at the same time as the URL.
   */
  async createLink({ key }: FileRef, shown: ServeOptions): Promise<string> {
    const { mimeType, name, isInline, isViaCdn = false } = shown;
    const expiresMs = await this.limitLinkExpiry(shown.expiresMs);
    const command = new GetObjectCommand({
      ...this.#toObjectParams(key),
      ResponseContentType: mimeType,
      ResponseContentDisposition: formatDisposition(name, isInline),
      ResponseCacheControl: `${isViaCdn ? 'public' : 'private'}, immutable`,
      ResponseExpires: new Date(expiresMs),
    });
    const signingDate = new Date(expiresMs - LINK_TTL_MS);
    return getSignedUrl(this.#client, command, { signingDate, expiresIn: LINK_TTL_MS / 1000 });
  }

  async setLinksEnabled({ key }: FileRef, isEnabled: boolean): Promise<void> {
    const [from, to] = isEnabled ? [key + UNLINKED, key] : [key, key + UNLINKED];
    const sizeBytes = await this.#readSize(from).catch(async (error: unknown) => {
      // A forbidden source is missing if the file is already at its destination.
      if (isForbidden(error) && (await this.#readSize(to).catch(ignoreMissing)) !== undefined)
        return undefined;
      return ignoreMissing(error);
    });
    if (sizeBytes === undefined) return;
    await this.#copyObject(from, { key: to, sizeBytes });
    await this.#deleteObject(from);
  }

  /** Amazon S3 limits a single request to 5 GiB, but Google Cloud Storage cannot copy in parts. */
  async #copyObject(from: string, to: Omit<FileRef, 'uploadId'>): Promise<void> {
    const CopySource = `${this.#bucket}/${from}`;
    const isCopied =
      to.sizeBytes > COPY_BYTES &&
      (await this.#copyParts(CopySource, to).then(() => true, ignoreRejection));
    if (isCopied !== true) {
      const command = new CopyObjectCommand({ ...this.#toObjectParams(to.key), CopySource });
      await this.#call((options) => this.#client.send(command, options));
    }
    if ((await this.#readSize(to.key).catch(ignoreMissing)) !== to.sizeBytes)
      throw toStoreError(new DOMException('the copy is incomplete', 'IncompleteCopy'));
  }

  async #copyParts(CopySource: string, to: Omit<FileRef, 'uploadId'>): Promise<void> {
    const file = { ...to, uploadId: await this.#createUpload(to.key, false) };
    try {
      for (let at = 0; at < to.sizeBytes; at += COPY_BYTES) {
        const command = new UploadPartCopyCommand({
          ...this.#toUploadParams(file),
          PartNumber: at / COPY_BYTES + 1,
          CopySource,
          CopySourceRange: `bytes=${at}-${Math.min(at + COPY_BYTES, to.sizeBytes) - 1}`,
        });
        await this.#call((options) => this.#client.send(command, options));
      }
      await this.#completeUpload(file);
    } catch (error) {
      await this.#abort(file).catch(() => undefined);
      throw error;
    }
  }

  async *read({ key }: Pick<FileRef, 'key'>, range?: ByteRange): AsyncGenerator<Uint8Array> {
    const Range = range === undefined ? undefined : `bytes=${range.from}-${range.until - 1}`;
    const { Body } = await findObject(key, (name) =>
      this.#call(() =>
        this.#client.send(new GetObjectCommand({ ...this.#toObjectParams(name), Range })),
      ),
    );
    if (!(Body instanceof Readable)) return;
    const stalled = (): void =>
      void Body.destroy(new DOMException('the download stalled', 'TimeoutError'));
    // The timeout only runs while we are waiting for the store, not while the reader is busy.
    let timer = setTimeout(stalled, this.#deadlineMs);
    try {
      for await (const chunk of Body as AsyncIterable<Uint8Array>) {
        clearTimeout(timer);
        yield chunk;
        timer = setTimeout(stalled, this.#deadlineMs);
      }
    } catch (cause) {
      throw toStoreError(cause);
    } finally {
      clearTimeout(timer);
    }
  }

  async remove(file: FileRef): Promise<void> {
    if (file.uploadId !== '') {
      await this.#abort(file);
      await this.#removePieces(file);
    }
    await Promise.all([this.#deleteObject(file.key), this.#deleteObject(file.key + UNLINKED)]);
  }

  async #removePieces({ key, sizeBytes }: FileRef): Promise<void> {
    if (sizeBytes <= PIECE_BYTES_MIN) return;
    for (const { position } of (await this.pieces.list(key)) ?? [])
      await this.pieces.remove(key, position);
  }

  /** Returns up to 1,000 objects, which is more than the pieces of a part, or undefined if listing is forbidden. */
  async #listObjects(Prefix: string): Promise<readonly StoredObject[] | undefined> {
    const command = new ListObjectsV2Command({ Bucket: this.#bucket, Prefix });
    try {
      return (await this.#call((options) => this.#client.send(command, options))).Contents ?? [];
    } catch (error) {
      const cause = error instanceof ParleyError ? error.cause : undefined;
      if (cause instanceof Error && cause.name === 'AccessDenied') return undefined;
      throw error;
    }
  }

  async #deleteObject(key: string): Promise<void> {
    const command = new DeleteObjectCommand(this.#toObjectParams(key));
    const deleted = await this.#call((options) => this.#client.send(command, options)).catch(
      ignoreMissing,
    );
    // With suspended versioning, the marker has the version `null` and replaces the content.
    this.#isVersioned ||= deleted?.DeleteMarker === true && deleted.VersionId !== 'null';
  }

  async has({ key, sizeBytes }: FileRef): Promise<boolean> {
    const size = await findObject(key, (name) => this.#readSize(name)).catch(ignoreMissing);
    return size === sizeBytes;
  }

  async #readSize(key: string): Promise<number | undefined> {
    const command = new HeadObjectCommand(this.#toObjectParams(key));
    return (await this.#call((options) => this.#client.send(command, options))).ContentLength;
  }

  /** Returns true if the store reports that it has encrypted this object. */
  async isEncrypted({ key }: FileRef): Promise<boolean> {
    const command = new HeadObjectCommand(this.#toObjectParams(key));
    const head = await this.#call((options) => this.#client.send(command, options));
    return head.ServerSideEncryption !== undefined;
  }

  /** Rejects if the bucket has no default encryption, or if the store does not reveal it. */
  async requireDefaultEncryption(): Promise<void> {
    const command = new GetBucketEncryptionCommand({ Bucket: this.#bucket });
    await this.#call((options) => this.#client.send(command, options));
  }

  readMarker(): Promise<string | undefined> {
    const command = new GetObjectCommand(this.#toObjectParams(OWNER_MARKER));
    return this.#call(async (options) =>
      (await this.#client.send(command, options)).Body?.transformToString(),
    ).catch(ignoreMissing);
  }

  writeMarker(text: string): Promise<void> {
    return this.#putObject(OWNER_MARKER, text);
  }

  async #putObject(key: string, Body: string | Uint8Array): Promise<void> {
    const ContentMD5 = createHash('md5').update(Body).digest('base64');
    const command = new PutObjectCommand({ ...this.#toObjectParams(key), Body, ContentMD5 });
    await this.#call((options) => this.#client.send(command, options));
  }

  /**
   * A revoked key gets 403 for the marker, but so does a key that may not list the bucket if the marker is missing. Only
   * the second key can start an upload. A timeout proves nothing here, because this request waits for the shared pool.
   */
  async #checkAccess(): Promise<void> {
    const key = `probe-${randomUUID()}`;
    const command = new CreateMultipartUploadCommand(this.#toObjectParams(key));
    const abortSignal = AbortSignal.timeout(Math.min(PROBE_MS, this.#deadlineMs));
    try {
      const { UploadId: uploadId = '' } = await this.#client.send(command, { abortSignal });
      this.#abort({ key, uploadId, sizeBytes: 0 }).catch(() => undefined);
    } catch (error) {
      if (!abortSignal.aborted) throw error;
    }
  }

  async #createUpload(key: string, hasChecksums: boolean): Promise<string> {
    const ChecksumAlgorithm = hasChecksums ? 'SHA256' : undefined;
    const command = new CreateMultipartUploadCommand({
      ...this.#toObjectParams(key),
      ChecksumAlgorithm,
    });
    const { UploadId = '' } = await this.#call((options) => this.#client.send(command, options));
    return hasChecksums ? UploadId : `${UNCHECKED}${UploadId}`;
  }

  /** True if the store accepts a part's SHA-256, rejects an incorrect hash and returns the correct hash when parts are listed. */
  async #probeChecksums(): Promise<boolean> {
    const key = `probe-${randomUUID()}`;
    const uploadId = await this.#createUpload(key, true).catch(ignoreRejection);
    if (uploadId === undefined) return false;
    const file = { key, uploadId, sizeBytes: 1 };
    const part = { number: 1, sizeBytes: 1, sha256: createHash('sha256').update('a').digest() };
    const accepts = async (content: string): Promise<boolean> =>
      (await this.put(file, part, Buffer.from(content)).then(() => true, ignoreRejection)) === true;
    try {
      if ((await accepts('b')) || !(await accepts('a'))) return false;
      return (await this.listParts(file)).some(({ sha256 }) => sameBytes(sha256, part.sha256));
    } finally {
      // The access key may be allowed to upload but not to abort. In that case, the bucket's lifecycle rule removes the
      // probe.
      await this.#abort(file).catch(() => undefined);
    }
  }

  async #abort(file: FileRef): Promise<void> {
    const command = new AbortMultipartUploadCommand(this.#toUploadParams(file));
    // If the upload has already finished, there is nothing left to abort.
    await this.#call((options) => this.#client.send(command, options)).catch(ignoreMissing);
  }

  /** Uploads without checksums are verified after they are finished. If that step is retried, this method returns 'finished'. */
  async #getStoredParts(file: FileRef): Promise<readonly StoredPart[] | 'finished'> {
    if (this.verifiesHashes(file)) return this.#listParts(file);
    const parts = await this.#listParts(file).catch(ignoreMissing);
    if (parts !== undefined && parts.length > 0) return parts;
    const command = new HeadObjectCommand(this.#toObjectParams(file.key));
    const head = this.#call((options) => this.#client.send(command, options));
    const found = await (parts === undefined ? head : head.catch(ignoreMissing));
    return found === undefined ? [] : 'finished';
  }

  async #listParts(file: FileRef): Promise<readonly StoredPart[]> {
    const parts: StoredPart[] = [];
    for (let marker: string | undefined; ;) {
      const command = new ListPartsCommand({
        ...this.#toUploadParams(file),
        PartNumberMarker: marker,
      });
      const page = await this.#call((options) => this.#client.send(command, options));
      parts.push(...(page.Parts ?? []));
      marker = page.NextPartNumberMarker;
      if (page.IsTruncated !== true || marker === undefined) return parts;
    }
  }

  #toPartParams(file: FileRef, { number, sizeBytes, sha256 }: Part): UploadPartCommandInput {
    const checksum = this.verifiesHashes(file)
      ? { ChecksumSHA256: Buffer.from(sha256).toString('base64') }
      : {};
    return {
      ...this.#toUploadParams(file),
      PartNumber: number,
      ContentLength: sizeBytes,
      ...checksum,
    };
  }

  #toUploadParams(file: FileRef): { Bucket: string; Key: string; UploadId: string } {
    const prefix = this.verifiesHashes(file) ? '' : UNCHECKED;
    return { ...this.#toObjectParams(file.key), UploadId: file.uploadId.slice(prefix.length) };
  }

  #toObjectParams(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: key };
  }

  /** The signal also aborts a response whose body stalls, which the library's own timeout does not cover. */
  async #call<T>(send: (options: { abortSignal: AbortSignal }) => Promise<T>): Promise<T> {
    const abortSignal = AbortSignal.timeout(
      DEADLINES_PER_CALL * this.#deadlineMs + RETRY_PAUSES_MS,
    );
    try {
      return await send({ abortSignal });
    } catch (cause) {
      throw toStoreError(abortSignal.aborted ? abortSignal.reason : cause);
    }
  }
}

function toPieceKey(key: string, position: number | ''): string {
  return `${PIECES}${key}.${position}`;
}

function toStoreError(cause: unknown): ParleyError {
  const name = cause instanceof Error ? cause.name : 'no response';
  if (name === 'BadDigest')
    return new ParleyError('CHECKSUM_MISMATCH', 'the part was corrupted in transit', {}, { cause });
  if (/^(NoSuchUpload|NoSuchKey|NotFound)$/.test(name))
    return new ParleyError('MEDIA_UNKNOWN', 'file not found', {}, { cause });
  // Network and TLS errors are plain errors with a code.
  const code = name === 'Error' && cause instanceof Error && 'code' in cause ? cause.code : name;
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `file storage is temporarily unavailable (${cause instanceof ProxyError ? cause.message : String(code)})`,
    {},
    { cause, retryAfterMs: 1_000 },
  );
}

const ignoreMissing = ignoreReason('MEDIA_UNKNOWN');

/** Sends the request to the file's key, and then to the key that the file has without links. */
function findObject<T>(key: string, request: (key: string) => Promise<T>): Promise<T> {
  return request(key).catch((error: unknown) => {
    if (!mayBeMissing(error)) throw error;
    return request(key + UNLINKED).catch((second: unknown) => {
      throw mayBeMissing(second) ? error : second;
    });
  });
}

/** Amazon S3 returns 403 for a missing object if the access key may not list the bucket. */
function mayBeMissing(error: unknown): boolean {
  return isForbidden(error) || (error instanceof ParleyError && error.reason === 'MEDIA_UNKNOWN');
}

function isForbidden(error: unknown): boolean {
  return getStatus(error) === 403;
}

function getStatus(error: unknown): number | undefined {
  const cause = error instanceof ParleyError ? error.cause : undefined;
  return cause instanceof S3ServiceException ? cause.$metadata.httpStatusCode : undefined;
}

/** Stores respond to a wrong checksum or an unsupported request with 400 or 501. */
function ignoreRejection(error: unknown): undefined {
  const status = getStatus(error);
  if (status === 400 || status === 501) return undefined;
  throw error;
}
