/**
 * Manages files: multipart uploads, retention and deletion. Clients transfer file contents directly to and from
 * the file store. Callers use the log to authorize access to a file.
 */
import { createHash } from 'node:crypto';
import type {
  MediaReferences,
  MediaProblem,
  MessageLocation,
} from '../../api/routines/media-operations.ts';
import type {
  ListedMedia,
  PlaintextLink,
  PlaintextChunk,
  UploadPiece,
  UploadPieceLink,
} from '../../api/routines/ports.ts';
import { badField } from '../../api/validation/field-errors.ts';
import type { Clock, Random } from '../../core/clock.ts';
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { UPLOAD_PARTS_MAX, SHA256_BYTES } from '../../core/rules/field-limits.ts';
import { normalizeFileName } from '../../core/rules/file-name.ts';
import { decodeUuid, encodeUuid, newId, parseId } from '../../core/ids.ts';
import { findLocation, isImageContent } from '../../core/portable/media/location-metadata.ts';
import { deriveThumbnailRequestId } from '../../core/rules/thumbnail-request-id.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  CreateMediaRequest,
  MakeLinkCardResponse,
  PartHash,
  PartLink,
  Upload,
} from '../../proto/gen/parley/client/v1/media_pb.ts';
import type { Media as MediaResource } from '../../proto/gen/parley/v1/types_pb.ts';
import type { AttachmentScans, KeyedFile } from './attachment-scans.ts';
import { createByteSource } from './byte-source.ts';
import { type MediaSettings, RESCAN_MS } from './contract.ts';
import {
  toFileRef,
  toStorageKey,
  toRenditionRef,
  toServedRef,
  unknownMediaError,
} from './file-names.ts';
import type { LinkPreviews } from './link-previews.ts';
import {
  getServedType,
  isAllowed,
  keepsLocation,
  resolveKind,
  parseMimeType,
} from './media-types.ts';
import { ORIGINAL, type HeldScope, type MediaRow, type MediaTables } from './media-tables.ts';
import type { ReferenceTracker } from './reference-tracker.ts';
import { PartHashes } from './part-hashes.ts';
import type { PlaintextLinks } from './plaintext-links.ts';
import type { MediaProcessing } from './processing.ts';
import { getDefaultQuota } from './quota.ts';
import {
  LINK_TTL_MS,
  PART_BYTES,
  getPartSize,
  countParts,
  type FileStore,
  type Part,
} from './ports.ts';
import { getPieceBytesMax, type UploadPieces } from './upload-pieces.ts';
import type { TimePosition } from '../../core/paging/time-pages.ts';

/** The methods that gateways call. IDs are strings, and owners are signed-in users. */
export type MediaService = Omit<Media, keyof MediaReader>;
/** Methods for callers on the same thread. */
export type MediaReader = Pick<
  Media,
  'readMedia' | 'readHeldMedia' | 'listHeldMedia' | 'listUploads'
>;

export interface MediaOptions {
  readonly tables: MediaTables;
  readonly files: FileStore;
  readonly pieces: UploadPieces;
  readonly uses: ReferenceTracker;
  readonly processing: Pick<MediaProcessing, 'poll' | 'waitFor'>;
  /** Undefined if the server has no virus scanner. */
  readonly scans: AttachmentScans | undefined;
  readonly plaintext: PlaintextLinks;
  readonly cards: Pick<LinkPreviews, 'create'>;
  readonly settings: MediaSettings;
  readonly clock: Clock;
  readonly random: Random;
}

/** Links created within this window are identical. */
const LINK_STEP_MS = 5 * 60_000;
const NO_HASH = 'must be a SHA-256 hash: 32 bytes in base64';
const SOON_MS = 10_000;

/** Every method rejects with MEDIA_UNKNOWN if the file does not exist or the caller is not allowed to modify it. */
export class Media {
  readonly #options: MediaOptions;
  readonly #hashes: PartHashes;
  readonly #startMs: number;

  constructor(options: MediaOptions) {
    this.#options = options;
    this.#hashes = new PartHashes(options);
    this.#startMs = options.clock.monotonicMs();
  }

  /** Can reject with BAD_FIELD, MEDIA_TYPE, PAYLOAD_TOO_LARGE or QUOTA_EXCEEDED. */
  async createMedia(
    owner: string,
    request: Plain<CreateMediaRequest>,
    isGuest = false,
  ): Promise<Fields<Upload>> {
    const { tables, files, settings, clock, random } = this.#options;
    const { sizeBytes, sha256, encrypted, parts } = request;
    const requestId = parseRequestId(request.requestId);
    const mimeType = this.#requireAllowedType(request.mimeType);
    const kind = resolveKind(request.kind, mimeType);
    const name = normalizeFileName(request.name);
    if (!(sizeBytes > 0)) throw badField('sizeBytes', 'must be greater than 0');
    if (sizeBytes > settings.mediaFileBytesMax)
      throw new ParleyError(
        'PAYLOAD_TOO_LARGE',
        `a file can be at most ${settings.mediaFileBytesMax} bytes`,
        { field: 'sizeBytes', max: String(settings.mediaFileBytesMax) },
      );
    if (sha256.length > 0 && sha256.length !== SHA256_BYTES) throw badField('sha256', NO_HASH);
    const known = requestId === '' ? undefined : await tables.findRequest(owner, requestId);
    if (known !== undefined) return this.#buildUpload(known, parts);
    const nowMs = clock.nowMs();
    const mediaId = newId('med', nowMs, (count) => random.bytes(count));
    const row = {
      mediaId,
      uploaderId: owner,
      requestId,
      kind,
      isKindInferred: request.kind === '',
      mimeType,
      name,
      sizeBytes,
      sha256: sha256.length === 0 ? undefined : sha256,
      encrypted,
      state: 'uploading' as const,
      uploadId: await files.begin(toStorageKey(mediaId)),
      createTimeMs: nowMs,
    };
    const bytesMax = getDefaultQuota(settings, isGuest);
    const outcome = await tables.insert(row, bytesMax).catch((thrown: unknown) => {
      if (thrown instanceof ParleyError && thrown.details['limit'] !== undefined) return thrown;
      throw thrown;
    });
    if (outcome === true) return this.#buildUpload({ ...row, renditions: [] }, parts, true);
    await files.remove(toFileRef(row));
    const first = requestId === '' ? undefined : await tables.findRequest(owner, requestId);
    if (first !== undefined) return this.#buildUpload(first, parts);
    if (outcome !== false) throw outcome;
    const message =
      'this account’s storage quota is exceeded: delete files, or ask your admin to raise it';
    throw new ParleyError('QUOTA_EXCEEDED', message, {
      max: String((await tables.getCustomQuota(owner)) ?? bytesMax),
    });
  }

  async openMediaParts(
    owner: string,
    mediaId: string,
    parts: readonly Plain<PartHash>[],
  ): Promise<Fields<Upload>> {
    return this.#buildUpload(await this.#getOwnedRow(owner, mediaId), parts);
  }

  /** Rejects with MEDIA_NOT_READY while parts are missing. Can also reject with CHECKSUM_MISMATCH. Retries a failed file. */
  async completeMedia(
    owner: string,
    mediaId: string,
    sha256: Uint8Array,
  ): Promise<Fields<MediaResource>> {
    const row = await this.#getOwnedRow(owner, mediaId);
    return this.#complete(row, sha256, row.sizeBytes);
  }

  async #complete(
    declared: MediaRow,
    sha256: Uint8Array,
    actualBytes: number,
  ): Promise<Fields<MediaResource>> {
    const { tables, files } = this.#options;
    const row = { ...declared, sizeBytes: actualBytes };
    const { mediaId } = row;
    if (row.state !== 'uploading') {
      if (row.sha256 !== undefined) checkFileHash(sha256, row.sha256);
      return row.state === 'failed' ? this.#retryFailed(row) : this.#toResourceWithLinks(row);
    }
    const received = await this.#hashes.listParts(row);
    const missing = findMissingParts(row.sizeBytes, new Set(received.map(({ number }) => number)));
    if (missing.length > 0)
      throw new ParleyError('MEDIA_NOT_READY', 'some parts have not been uploaded yet', {
        parts: missing.slice(0, UPLOAD_PARTS_MAX).join(','),
      });
    const sizes = received.every(
      ({ number, sizeBytes }) => sizeBytes === getPartSize(row.sizeBytes, number),
    );
    if (!sizes) throw badField('sizeBytes', 'does not match the uploaded parts');
    const hash = createHash('sha256');
    for (const part of received) hash.update(part.sha256);
    const whole = Uint8Array.from(hash.digest());
    checkFileHash(sha256, whole);
    if (row.sha256 !== undefined) checkFileHash(row.sha256, whole);
    await files.finish(toFileRef(declared), received);
    await this.#hashes.verify(row, received);
    // Part URLs accept the declared size until the upload is finished, so quotas count that size until now.
    if (actualBytes < declared.sizeBytes) {
      if (!(await files.has(toFileRef(row))))
        throw badField('sizeBytes', 'does not match the uploaded parts');
      await tables.setSize(mediaId, actualBytes);
    }
    const state = (await this.#needsProcessing(row)) ? 'processing' : 'ready';
    await tables.markUploaded(mediaId, state, whole);
    if (state === 'processing') {
      // Wait for processing, because most files finish within this time and the uploader wants to send the file right
      // away.
      await this.#options.processing.waitFor(mediaId, SOON_MS);
      return this.#toResourceWithLinks(await this.#getRow(mediaId));
    }
    if (!row.encrypted) this.#options.processing.poll();
    return this.#toResourceWithLinks({ ...row, state, sha256: whole });
  }

  async #retryFailed({ mediaId }: MediaRow): Promise<Fields<MediaResource>> {
    const { tables, processing, clock } = this.#options;
    const ageMs = Math.min(RESCAN_MS, clock.monotonicMs() - this.#startMs);
    if (await tables.requeueFailed(mediaId, ageMs)) await processing.waitFor(mediaId, SOON_MS);
    return this.#toResourceWithLinks(await this.#getRow(mediaId));
  }

  /**
   * Does not check access. The caller must be authorized beforehand. The file must pass the virus scan with each of
   * `keys`, which come from the reader's message. Can reject with MEDIA_NOT_READY or BACKEND_UNAVAILABLE.
   */
  async showMedia(mediaId: string, keys: readonly Uint8Array[]): Promise<Fields<MediaResource>> {
    return this.#showScanned(await this.#getRow(mediaId), keys);
  }

  /** Like `showMedia`, but adds `plaintextUrl` if one of the keys decrypts the file or is empty. */
  async showPlaintext(
    reader: string,
    mediaId: string,
    keys: readonly Uint8Array[],
  ): Promise<Fields<MediaResource>> {
    const { plaintext } = this.#options;
    const row = await this.#getRow(mediaId);
    if (row.state !== 'ready') return toResource(row);
    const key =
      (await plaintext.findKey(reader, row, keys)) ?? keys.find(({ length }) => length === 0);
    if (key === undefined) return this.#showScanned(row, keys.slice(0, 1));
    const media = await this.#showScanned(row, [key]);
    const { url = '', urlExpireTimeMs = 0 } = media;
    const plaintextUrl =
      key.length === 0 ? url : plaintext.createUrl(reader, row, key, urlExpireTimeMs);
    return { ...media, plaintextUrl };
  }

  /** Reads a chunk of a `plaintextUrl`, counted from 0. Can reject with TOKEN_INVALID or TOKEN_EXPIRED. */
  async readPlaintext({ mediaId, token }: PlaintextLink, number: number): Promise<PlaintextChunk> {
    const { plaintext } = this.#options;
    const grant = plaintext.verify(mediaId, token, number);
    return plaintext.read(await this.#getRow(mediaId), grant, number);
  }

  /** A sent file has no verdict if an older version, or a server without a scanner, accepted its message. */
  async #showScanned(row: MediaRow, keys: readonly Uint8Array[]): Promise<Fields<MediaResource>> {
    const files = row.state === 'ready' ? keys.map((key) => ({ row, key })) : [];
    await this.#options.scans?.requireClean(row.uploaderId, files, 'download');
    return this.#toResourceWithLinks(row);
  }

  /**
   * Returns the bytes of a file as they are served to users. A file that has ever been scanned must pass with `key`.
   * Rejects like `showMedia`, after waiting up to `waitMs` for a scan.
   */
  async readMedia(
    mediaId: string,
    key: Uint8Array,
    waitMs: number,
  ): Promise<AsyncIterable<Uint8Array>> {
    const { tables, scans } = this.#options;
    const row = await this.#getRow(mediaId);
    if (row.state !== 'ready') throw unknownMediaError();
    if (scans !== undefined && (await tables.getScanVerdict(mediaId)) !== '')
      await scans.requireClean(row.uploaderId, [{ row, key }], 'download', waitMs);
    return this.#read(row);
  }

  /** For a user's own export. */
  async listUploads(userId: string): Promise<AsyncIterable<MediaRow>> {
    return this.#options.tables.listUploads(userId);
  }

  /** For held exports. Reads any file that is still stored, even if it was deleted or the virus scanner blocked it. */
  async readHeldMedia(mediaId: string): Promise<AsyncIterable<Uint8Array>> {
    const { tables, files } = this.#options;
    const row = await tables.findEvenIfDeleted(mediaId);
    // A removal deletes the contents before the row.
    if (row === undefined || !(await files.has(toServedRef(row)))) throw unknownMediaError();
    return this.#read(row);
  }

  async listHeldMedia(scope: HeldScope): Promise<AsyncIterable<MediaRow>> {
    return this.#options.tables.listHeld(scope);
  }

  #read(row: MediaRow): AsyncIterable<Uint8Array> {
    return this.#options.files.read(toServedRef(row));
  }

  /** Returns the URL of a profile or group image. The image is available to anyone who knows its ID. */
  async getImageUrl(mediaId: string): Promise<string> {
    const row = await this.#getRow(mediaId);
    if (row.encrypted || !(await this.#options.tables.isPublicImage(mediaId)))
      throw unknownMediaError();
    return (await this.#toResourceWithLinks(row)).url ?? '';
  }

  async isMediaOf(owner: string, mediaId: string): Promise<boolean> {
    return (await this.#getRow(mediaId)).uploaderId === owner;
  }

  /** Returns the ID of the request that created the file, or ''. */
  async getRequestId(mediaId: string): Promise<string> {
    return (await this.#getRow(mediaId)).requestId;
  }

  /** Returns up to 50 messages that reference or used to reference the file, newest first. */
  async placesOfMedia(mediaId: string): Promise<readonly MessageLocation[]> {
    await this.#getRow(mediaId);
    return this.#options.uses.findMessages(mediaId);
  }

  /**
   * Retains these files for the message. If any file has a problem, none of the files are retained. Rejects with
   * MEDIA_NOT_READY during a virus scan, and with MESSAGE_REFUSED if a file does not pass it.
   */
  async nameMedia(owner: string, naming: MediaReferences): Promise<readonly MediaProblem[]> {
    const { tables, uses, scans } = this.#options;
    const files: KeyedFile[] = [];
    const problems: MediaProblem[] = [];
    for (const mediaId of new Set(naming.mediaIds)) {
      const row = await tables.find(mediaId);
      // A failed file does not become ready by itself, so its sender must not wait for it.
      if (row === undefined || row.state === 'failed')
        problems.push({ mediaId, trouble: 'unknown' });
      else if (row.uploaderId !== owner && !naming.readable.includes(mediaId))
        problems.push({ mediaId, trouble: 'foreign' });
      else if (row.state !== 'ready') problems.push({ mediaId, trouble: 'not-ready' });
      else
        for (const { key } of naming.keys.filter((file) => file.mediaId === mediaId))
          files.push({ row, key });
    }
    if (problems.length > 0) return problems;
    await scans?.requireClean(owner, files, 'send');
    await uses.addReferences(naming);
    return [];
  }

  /** Notifies the service that a message might have stopped referencing its files. Sequence 0 means every message. */
  mediaChanged({ conversation, sequence }: MessageLocation): Promise<void> {
    return this.#options.uses.onMessageChange(conversation, sequence);
  }

  async deleteMedia(owner: string, mediaId: string): Promise<void> {
    const { tables, uses } = this.#options;
    const row = await this.#getOwnedRow(owner, mediaId);
    const thumbnail =
      row.requestId === ''
        ? undefined
        : await tables.findRequest(owner, deriveThumbnailRequestId(row.requestId));
    // The thumbnail goes first, so that a repeated call still finds it through the photo.
    for (const file of thumbnail === undefined ? [row] : [thumbnail, row])
      await ((await tables.hide(file.mediaId)) ? uses.endLinks(file) : uses.remove(file));
  }

  /** Stores a part uploaded through a gateway. The last part may be smaller than its declared size. */
  async putMediaPart(
    owner: string,
    mediaId: string,
    number: number,
    bytes: Uint8Array,
  ): Promise<void> {
    const row = await this.#getOpenRow(owner, mediaId);
    const isFitting =
      number <= countParts(row.sizeBytes) && bytes.length <= getPartSize(row.sizeBytes, number);
    if (!isFitting) throw badField('sizeBytes', 'exceeds the declared size');
    const sha256 = createHash('sha256').update(bytes).digest();
    const part = { number, sizeBytes: bytes.length, sha256 };
    await this.#hashes.record(row, [part]);
    await this.#options.files.put(toFileRef(row), part, bytes);
  }

  /** Returns the largest size of a piece. Rejects with TOKEN_INVALID or TOKEN_EXPIRED, so that a gateway can skip reading it. */
  async checkPieceLink(link: UploadPieceLink): Promise<number> {
    return getPieceBytesMax(this.#options.pieces.verify(link));
  }

  /** Stores the next piece of a part, for a file or an import job. The link is the only authorization. */
  async putPiece(link: UploadPieceLink, piece: UploadPiece): Promise<void> {
    const { pieces } = this.#options;
    const grant = pieces.verify(link);
    const { media, number } = grant;
    await pieces.append(
      grant,
      piece,
      media && {
        requireOpen: () => this.#getOpenRow(media.owner, media.mediaId),
        storePart: (bytes) => this.putMediaPart(media.owner, media.mediaId, number, bytes),
      },
    );
  }

  /** Completes a file that is smaller than its declared size, and records its actual size. */
  async setMediaSize(owner: string, mediaId: string, sizeBytes: number): Promise<void> {
    const row = await this.#getOwnedRow(owner, mediaId);
    if (sizeBytes > row.sizeBytes) throw badField('sizeBytes', 'exceeds the declared size');
    if (sizeBytes === row.sizeBytes) return;
    const parts = await this.#hashes.listParts(row);
    if (parts.some(({ number }) => number > countParts(sizeBytes)))
      throw badField('sizeBytes', 'is less than the parts that were already uploaded');
    await this.#complete(row, new Uint8Array(0), sizeBytes);
  }

  /** Lists the owner's files, newest first. */
  listMedia(owner: string, limit: number, after?: TimePosition): Promise<readonly ListedMedia[]> {
    return this.#options.tables.listByUploader(owner, limit, after);
  }

  /**
   * Creates a preview for a link that the user is typing. If the page cannot be fetched, the response does not include
   * a preview. Can reject with RATE_LIMITED or OVERLOADED.
   */
  async makeLinkCard(owner: string, url: string): Promise<Fields<MakeLinkCardResponse>> {
    const card = await this.#options.cards.create(owner, url);
    return card === undefined ? {} : { card };
  }

  /**
   * A file is not served until it has been scanned and its location metadata removed. Only an image is too expensive
   * to check here, so any other file without location metadata is ready immediately.
   */
  async #needsProcessing(row: MediaRow): Promise<boolean> {
    const { files, settings } = this.#options;
    if (row.encrypted) return false;
    if (row.kind === 'image' || settings.mediaScanCommand !== '') return true;
    if (keepsLocation(row)) return false;
    const source = createByteSource(files, toFileRef(row));
    // The upload has already completed in the store, so an error here must not fail it. The processing step will try
    // again.
    try {
      return (await isImageContent(source)) || (await findLocation(source)).length > 0;
    } catch {
      return true;
    }
  }

  #requireAllowedType(given: string): string {
    const mimeType = parseMimeType(given);
    if (!isAllowed(mimeType, this.#options.settings.mediaTypes))
      throw new ParleyError('MEDIA_TYPE', `this server does not accept files of type ${mimeType}`, {
        field: 'mimeType',
      });
    return mimeType;
  }

  async #getRow(mediaId: string): Promise<MediaRow> {
    parseId('med', mediaId, 'mediaId');
    const row = await this.#options.tables.find(mediaId);
    if (row === undefined) throw unknownMediaError();
    return row;
  }

  /** Another user's file is indistinguishable from a nonexistent one. */
  async #getOwnedRow(owner: string, mediaId: string): Promise<MediaRow> {
    const row = await this.#getRow(mediaId);
    if (row.uploaderId !== owner) throw unknownMediaError();
    return row;
  }

  async #getOpenRow(owner: string, mediaId: string): Promise<MediaRow> {
    const row = await this.#getOwnedRow(owner, mediaId);
    if (row.state !== 'uploading') throw unknownMediaError();
    return row;
  }

  async #buildUpload(
    row: MediaRow,
    partHashes: readonly Plain<PartHash>[],
    isNew = false,
  ): Promise<Fields<Upload>> {
    if (partHashes.length > UPLOAD_PARTS_MAX)
      throw badField('parts', `has more than ${UPLOAD_PARTS_MAX} entries`);
    const { files, clock } = this.#options;
    const { sizeBytes } = row;
    const file = toFileRef(row);
    const isOpen = row.state === 'uploading';
    const received = isNew || !isOpen ? [] : await this.#hashes.listParts(row);
    const expiresMs = clock.nowMs() + LINK_TTL_MS;
    const wanted: Part[] = [];
    for (const [i, { number, sha256 }] of partHashes.entries()) {
      if (number < 1 || number > countParts(sizeBytes))
        throw badField(`parts[${i}].number`, 'is not a part of this file');
      if (sha256.length !== SHA256_BYTES) throw badField(`parts[${i}].sha256`, NO_HASH);
      const isThere = received.some(
        (part) => part.number === number && sameBytes(part.sha256, sha256),
      );
      if (isThere || !isOpen) continue;
      wanted.push({ number, sha256, sizeBytes: getPartSize(sizeBytes, number) });
    }
    await this.#hashes.record(row, wanted);
    const parts: Fields<PartLink>[] = [];
    for (const part of wanted) {
      const { url, headers } = await files.createPartLink(file, part, expiresMs);
      const named = Object.entries(headers).map(([name, value]) => ({ name, value }));
      parts.push({ number: part.number, url, headers: named });
    }
    const receivedParts = received.map(({ number }) => number);
    const media = isOpen
      ? { ...toResource(row), receivedParts }
      : await this.#toResourceWithLinks(row);
    const upload = { media, partBytes: PART_BYTES, parts };
    if (!isOpen || partHashes.length > 0) return upload;
    const [number] = findMissingParts(sizeBytes, new Set(receivedParts));
    if (number === undefined) return upload;
    const grant = { file, number, media: { owner: row.uploaderId, mediaId: row.mediaId } };
    return { ...upload, pieces: await this.#options.pieces.createLink(grant, isNew) };
  }

  async #toResourceWithLinks(row: MediaRow): Promise<Fields<MediaResource>> {
    const media = toResource(row);
    if (row.state !== 'ready') return media;
    const { files, clock } = this.#options;
    const wantedMs = Math.floor(clock.nowMs() / LINK_STEP_MS) * LINK_STEP_MS + LINK_TTL_MS;
    const urlExpireTimeMs = await files.limitLinkExpiry(wantedMs);
    const clean = row.renditions.find((one) => one.name === ORIGINAL);
    const isConverted = clean?.mimeType === 'image/webp' && row.mimeType !== 'image/webp';
    const name = isConverted ? row.name.replace(/\.\w{1,5}$/, '.webp') : row.name;
    const isViaCdn = this.#options.settings.mediaCdnUrl !== '';
    const delivered = getServedType({ ...row, mimeType: clean?.mimeType ?? row.mimeType });
    const shown = { ...delivered, name, expiresMs: urlExpireTimeMs, isViaCdn };
    const url = this.#toCdnUrl(await files.createLink(toServedRef(row), shown));
    const renditions = await Promise.all(
      row.renditions
        .filter((one) => one !== clean)
        .map(async (rendition) => ({
          ...rendition,
          url: this.#toCdnUrl(
            await files.createLink(toRenditionRef(row, rendition), {
              ...getServedType({ mimeType: rendition.mimeType, encrypted: false }),
              name: '',
              expiresMs: urlExpireTimeMs,
              isViaCdn,
            }),
          ),
        })),
    );
    const size =
      clean === undefined ? {} : { sizeBytes: clean.sizeBytes, mimeType: clean.mimeType };
    return { ...media, ...size, name, url, urlExpireTimeMs, renditions };
  }

  /** The signature covers only the store's own host, which is the hostname that a CDN uses to fetch from it. */
  #toCdnUrl(url: string): string {
    const { mediaCdnUrl } = this.#options.settings;
    return mediaCdnUrl === ''
      ? url
      : url.replace(/^(https?:\/\/[^/]+)?/, mediaCdnUrl.replace(/\/$/, ''));
  }
}

function toResource(row: MediaRow): Fields<MediaResource> {
  const { mediaId, kind, mimeType, name, sizeBytes, sha256, encrypted, state, createTimeMs } = row;
  return { mediaId, kind, mimeType, name, sizeBytes, sha256, encrypted, state, createTimeMs };
}

function parseRequestId(given: string): string {
  if (given === '') return '';
  const raw = decodeUuid(given);
  if (raw === undefined)
    throw new ParleyError('BAD_ID', 'requestId is not a UUID', { field: 'requestId' });
  return encodeUuid(raw);
}

function findMissingParts(sizeBytes: number, received: ReadonlySet<number>): readonly number[] {
  const numbers = Array.from({ length: countParts(sizeBytes) }, (_, i) => i + 1);
  return numbers.filter((number) => !received.has(number));
}

/** An empty `declared` hash matches any file. */
function checkFileHash(declared: Uint8Array, actual: Uint8Array): void {
  if (declared.length > 0 && !sameBytes(declared, actual))
    throw new ParleyError('CHECKSUM_MISMATCH', 'the uploaded parts do not match the declared file');
}
