/**
 * Manages files: multipart uploads, retention and deletion. The bytes stay in the file store and never pass through
 * this module. The calling code uses the log to authorize access to a file.
 */
import { createHash } from 'node:crypto';
import type { Clock, Random } from '../../core/clock.ts';
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { normalizeFileName } from '../../core/file-name.ts';
import { decodeUuid, encodeUuid, newId, parseId } from '../../core/ids.ts';
import { findVideoLocation } from '../../core/location-metadata.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  CreateMediaRequest,
  MakeLinkCardResponse,
  PartHash,
  PartLink,
  Upload,
} from '../../proto/gen/parley/client/v1/media_pb.ts';
import type { Media as MediaResource } from '../../proto/gen/parley/v1/types_pb.ts';
import { byteSourceOf } from './byte-source.ts';
import type {
  ListedMedia,
  MediaReading,
  MediaService,
  MediaSettings,
  MediaTrouble,
  NamedAt,
  Naming,
} from './contract.ts';
import { fileOf, keyOf, renditionFileOf, unknownMedia } from './file-names.ts';
import type { LinkCards } from './link-cards.ts';
import { deliveredAs, isAllowed, kindOf, mimeTypeOf } from './media-types.ts';
import { ORIGINAL, type MediaRow, type MediaTables } from './media-tables.ts';
import type { MediaUses } from './media-uses.ts';
import { PartHashes } from './part-hashes.ts';
import type { MediaProcessing } from './processing.ts';
import { usualBytesMax } from './quota.ts';
import {
  LINK_MS,
  PART_BYTES,
  partBytesOf,
  partCountOf,
  type FileStore,
  type Part,
} from './ports.ts';

export interface MediaParts {
  readonly tables: MediaTables;
  readonly files: FileStore;
  readonly uses: MediaUses;
  readonly processing: Pick<MediaProcessing, 'look' | 'soon'>;
  readonly cards: Pick<LinkCards, 'make'>;
  readonly settings: MediaSettings;
  readonly clock: Clock;
  readonly random: Random;
}

const LINKS_AT_ONCE = 100;
/** Links created within this window are identical. */
const LINK_STEP_MS = 5 * 60_000;
const HASH_BYTES = 32;
const NO_HASH = 'must be a SHA-256 hash: 32 bytes in base64';
const SOON_MS = 10_000;

export class Media implements MediaService, MediaReading {
  readonly #parts: MediaParts;
  readonly #hashes: PartHashes;

  constructor(parts: MediaParts) {
    this.#parts = parts;
    this.#hashes = new PartHashes(parts);
  }

  async createMedia(
    owner: string,
    asked: Plain<CreateMediaRequest>,
    isGuest = false,
  ): Promise<Fields<Upload>> {
    const { tables, files, settings, clock, random } = this.#parts;
    const { sizeBytes, sha256, encrypted, parts } = asked;
    const requestId = requestIdOf(asked.requestId);
    const mimeType = this.#allowedType(asked.mimeType);
    const kind = kindOf(asked.kind, mimeType);
    const name = normalizeFileName(asked.name);
    if (!(sizeBytes > 0)) throw badField('sizeBytes', 'must be greater than 0');
    if (sizeBytes > settings.mediaFileBytesMax)
      throw new ParleyError(
        'PAYLOAD_TOO_LARGE',
        `a file can be at most ${settings.mediaFileBytesMax} bytes`,
        { field: 'sizeBytes', max: String(settings.mediaFileBytesMax) },
      );
    if (sha256.length > 0 && sha256.length !== HASH_BYTES) throw badField('sha256', NO_HASH);
    const known = requestId === '' ? undefined : await tables.findRequest(owner, requestId);
    if (known !== undefined) return this.#uploadOf(known, parts);
    const nowMs = clock.nowMs();
    const mediaId = newId('med', nowMs, (count) => random.bytes(count));
    const row = {
      mediaId,
      uploaderId: owner,
      requestId,
      kind,
      mimeType,
      name,
      sizeBytes,
      sha256: sha256.length === 0 ? undefined : sha256,
      encrypted,
      state: 'uploading' as const,
      uploadId: await files.begin(keyOf(mediaId)),
      createTimeMs: nowMs,
    };
    const bytesMax = usualBytesMax(settings, isGuest);
    if (await tables.insert(row, bytesMax))
      return this.#uploadOf({ ...row, renditions: [] }, parts, true);
    await files.remove(fileOf(row));
    const first = requestId === '' ? undefined : await tables.findRequest(owner, requestId);
    if (first !== undefined) return this.#uploadOf(first, parts);
    throw new ParleyError('QUOTA_EXCEEDED', 'this account’s storage quota is exceeded', {
      max: String((await tables.ownBytesMax(owner)) ?? bytesMax),
    });
  }

  async openMediaParts(
    owner: string,
    mediaId: string,
    parts: readonly Plain<PartHash>[],
  ): Promise<Fields<Upload>> {
    return this.#uploadOf(await this.#own(owner, mediaId), parts);
  }

  async completeMedia(
    owner: string,
    mediaId: string,
    sha256: Uint8Array,
  ): Promise<Fields<MediaResource>> {
    const { tables, files } = this.#parts;
    const row = await this.#own(owner, mediaId);
    if (row.state !== 'uploading') return this.#shown(row);
    const file = fileOf(row);
    const received = await this.#hashes.received(row);
    const missing = missingOf(row.sizeBytes, new Set(received.map(({ number }) => number)));
    if (missing.length > 0)
      throw new ParleyError('MEDIA_NOT_READY', 'some parts have not been uploaded yet', {
        parts: missing.slice(0, LINKS_AT_ONCE).join(','),
      });
    const sizes = received.every(
      ({ number, sizeBytes }) => sizeBytes === partBytesOf(row.sizeBytes, number),
    );
    if (!sizes) throw badField('sizeBytes', 'does not match the uploaded parts');
    const hash = createHash('sha256');
    for (const part of received) hash.update(part.sha256);
    const whole = Uint8Array.from(hash.digest());
    const isWanted = [sha256, row.sha256 ?? sha256].every(
      (wanted) => wanted.length === 0 || sameBytes(wanted, whole),
    );
    if (!isWanted)
      throw new ParleyError(
        'CHECKSUM_MISMATCH',
        'the uploaded parts do not match the declared file',
      );
    await files.finish(file, received);
    await this.#hashes.verify(row, received);
    const state = (await this.#needsProcessing(row)) ? 'processing' : 'ready';
    await tables.arrived(mediaId, state, whole);
    if (state === 'processing') {
      // Most files are processed faster than this, and the uploader wants to send the file right away.
      await this.#parts.processing.soon(mediaId, SOON_MS);
      return this.#shown(await this.#row(mediaId));
    }
    if (!row.encrypted) this.#parts.processing.look();
    return this.#shown({ ...row, state, sha256: whole });
  }

  async showMedia(mediaId: string): Promise<Fields<MediaResource>> {
    return this.#shown(await this.#row(mediaId));
  }

  async readMedia(mediaId: string): Promise<AsyncIterable<Uint8Array>> {
    const row = await this.#row(mediaId);
    if (row.state !== 'ready') throw unknownMedia();
    return this.#read(row);
  }

  async readHeldMedia(mediaId: string): Promise<AsyncIterable<Uint8Array>> {
    const row = await this.#parts.tables.findHeld(mediaId);
    if (row === undefined) throw unknownMedia();
    return this.#read(row);
  }

  #read(row: MediaRow): AsyncIterable<Uint8Array> {
    const clean = row.renditions.find((one) => one.name === ORIGINAL);
    return this.#parts.files.read(clean === undefined ? fileOf(row) : renditionFileOf(row, clean));
  }

  async pictureLink(mediaId: string): Promise<string> {
    const row = await this.#row(mediaId);
    if (row.encrypted || !(await this.#parts.tables.isPicture(mediaId))) throw unknownMedia();
    return (await this.#shown(row)).url ?? '';
  }

  async isMediaOf(owner: string, mediaId: string): Promise<boolean> {
    return (await this.#row(mediaId)).uploaderId === owner;
  }

  async placesOfMedia(mediaId: string): Promise<readonly NamedAt[]> {
    await this.#row(mediaId);
    return this.#parts.uses.placesOf(mediaId);
  }

  async nameMedia(owner: string, naming: Naming): Promise<readonly MediaTrouble[]> {
    const { tables, uses } = this.#parts;
    const troubles: MediaTrouble[] = [];
    for (const mediaId of new Set(naming.mediaIds)) {
      const row = await tables.find(mediaId);
      // A failed file never becomes ready, so its sender must not wait for it.
      if (row === undefined || row.state === 'failed')
        troubles.push({ mediaId, trouble: 'unknown' });
      else if (row.uploaderId !== owner && !naming.readable.includes(mediaId))
        troubles.push({ mediaId, trouble: 'foreign' });
      else if (row.state !== 'ready') troubles.push({ mediaId, trouble: 'not-ready' });
    }
    if (troubles.length === 0) await uses.name(naming);
    return troubles;
  }

  mediaChanged({ conversation, sequence }: NamedAt): Promise<void> {
    return this.#parts.uses.changed(conversation, sequence);
  }

  async deleteMedia(owner: string, mediaId: string): Promise<void> {
    const row = await this.#own(owner, mediaId);
    if (!(await this.#parts.tables.hideHeld(mediaId))) await this.#parts.uses.remove(row);
  }

  async takeMediaPart(
    owner: string,
    mediaId: string,
    number: number,
    bytes: Uint8Array,
  ): Promise<void> {
    const row = await this.#own(owner, mediaId);
    if (row.state !== 'uploading') throw unknownMedia();
    const isFitting =
      number <= partCountOf(row.sizeBytes) && bytes.length <= partBytesOf(row.sizeBytes, number);
    if (!isFitting) throw badField('sizeBytes', 'exceeds the declared size');
    const sha256 = createHash('sha256').update(bytes).digest();
    const part = { number, sizeBytes: bytes.length, sha256 };
    await this.#hashes.announce(row, [part]);
    await this.#parts.files.put(fileOf(row), part, bytes);
  }

  async fitMedia(owner: string, mediaId: string, sizeBytes: number): Promise<void> {
    const row = await this.#own(owner, mediaId);
    if (sizeBytes > row.sizeBytes) throw badField('sizeBytes', 'exceeds the declared size');
    await this.#parts.tables.fit(mediaId, sizeBytes);
  }

  listMedia(owner: string, limit: number): Promise<readonly ListedMedia[]> {
    return this.#parts.tables.listOf(owner, limit);
  }

  async makeLinkCard(owner: string, url: string): Promise<Fields<MakeLinkCardResponse>> {
    const card = await this.#parts.cards.make(owner, url);
    return card === undefined ? {} : { card };
  }

  /**
   * A file is not served until it has been scanned and its location metadata removed. A video without location metadata
   * is ready immediately.
   */
  async #needsProcessing(row: MediaRow): Promise<boolean> {
    const { files, settings } = this.#parts;
    if (row.encrypted) return false;
    if (row.kind === 'image' || settings.mediaScanCommand !== '') return true;
    if (row.kind !== 'video') return false;
    // The upload is already finished in the store, so an error here must not fail it. Processing retries.
    return findVideoLocation(byteSourceOf(files, fileOf(row))).then(
      (patches) => patches.length > 0,
      () => true,
    );
  }

  #allowedType(given: string): string {
    const mimeType = mimeTypeOf(given);
    if (!isAllowed(mimeType, this.#parts.settings.mediaTypes))
      throw new ParleyError('MEDIA_TYPE', `this server does not accept files of type ${mimeType}`, {
        field: 'mimeType',
      });
    return mimeType;
  }

  async #row(mediaId: string): Promise<MediaRow> {
    parseId('med', mediaId, 'mediaId');
    const row = await this.#parts.tables.find(mediaId);
    if (row === undefined) throw unknownMedia();
    return row;
  }

  /** Another user's file is indistinguishable from a nonexistent one. */
  async #own(owner: string, mediaId: string): Promise<MediaRow> {
    const row = await this.#row(mediaId);
    if (row.uploaderId !== owner) throw unknownMedia();
    return row;
  }

  async #uploadOf(
    row: MediaRow,
    asked: readonly Plain<PartHash>[],
    isNew = false,
  ): Promise<Fields<Upload>> {
    if (asked.length > LINKS_AT_ONCE)
      throw badField('parts', `has more than ${LINKS_AT_ONCE} entries`);
    const { files, clock } = this.#parts;
    const { sizeBytes } = row;
    const file = fileOf(row);
    const isOpen = row.state === 'uploading';
    const received = isNew || !isOpen ? [] : await this.#hashes.received(row);
    const expiresMs = clock.nowMs() + LINK_MS;
    const wanted: Part[] = [];
    for (const [i, { number, sha256 }] of asked.entries()) {
      if (number < 1 || number > partCountOf(sizeBytes))
        throw badField(`parts[${i}].number`, 'is not a part of this file');
      if (sha256.length !== HASH_BYTES) throw badField(`parts[${i}].sha256`, NO_HASH);
      const isThere = received.some(
        (part) => part.number === number && sameBytes(part.sha256, sha256),
      );
      if (isThere || !isOpen) continue;
      wanted.push({ number, sha256, sizeBytes: partBytesOf(sizeBytes, number) });
    }
    await this.#hashes.announce(row, wanted);
    const parts: Fields<PartLink>[] = [];
    for (const part of wanted) {
      const { url, headers } = await files.partLink(file, part, expiresMs);
      const named = Object.entries(headers).map(([name, value]) => ({ name, value }));
      parts.push({ number: part.number, url, headers: named });
    }
    const receivedParts = received.map(({ number }) => number);
    const media = isOpen ? { ...resourceOf(row), receivedParts } : await this.#shown(row);
    return { media, partBytes: PART_BYTES, parts };
  }

  async #shown(row: MediaRow): Promise<Fields<MediaResource>> {
    const media = resourceOf(row);
    if (row.state !== 'ready') return media;
    const { files, clock } = this.#parts;
    const urlExpireTimeMs = Math.floor(clock.nowMs() / LINK_STEP_MS) * LINK_STEP_MS + LINK_MS;
    const clean = row.renditions.find((one) => one.name === ORIGINAL);
    const isConverted = clean?.mimeType === 'image/webp' && row.mimeType !== 'image/webp';
    const name = isConverted ? row.name.replace(/\.\w{1,5}$/, '.webp') : row.name;
    const isViaCdn = this.#parts.settings.mediaCdnUrl !== '';
    const delivered = deliveredAs({ ...row, mimeType: clean?.mimeType ?? row.mimeType });
    const shown = { ...delivered, name, expiresMs: urlExpireTimeMs, isViaCdn };
    const file = clean === undefined ? fileOf(row) : renditionFileOf(row, clean);
    const url = this.#viaCdn(await files.link(file, shown));
    const renditions = await Promise.all(
      row.renditions
        .filter((one) => one !== clean)
        .map(async (rendition) => ({
          ...rendition,
          url: this.#viaCdn(
            await files.link(renditionFileOf(row, rendition), {
              ...deliveredAs({ mimeType: rendition.mimeType, encrypted: false }),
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
  #viaCdn(url: string): string {
    const { mediaCdnUrl } = this.#parts.settings;
    return mediaCdnUrl === ''
      ? url
      : url.replace(/^(https?:\/\/[^/]+)?/, mediaCdnUrl.replace(/\/$/, ''));
  }
}

function resourceOf(row: MediaRow): Fields<MediaResource> {
  const { mediaId, kind, mimeType, name, sizeBytes, sha256, encrypted, state, createTimeMs } = row;
  return { mediaId, kind, mimeType, name, sizeBytes, sha256, encrypted, state, createTimeMs };
}

function requestIdOf(given: string): string {
  if (given === '') return '';
  const raw = decodeUuid(given);
  if (raw === undefined)
    throw new ParleyError('BAD_ID', 'requestId is not a UUID', { field: 'requestId' });
  return encodeUuid(raw);
}

function missingOf(sizeBytes: number, received: ReadonlySet<number>): readonly number[] {
  const numbers = Array.from({ length: partCountOf(sizeBytes) }, (_, i) => i + 1);
  return numbers.filter((number) => !received.has(number));
}

function badField(field: string, problem: string): ParleyError {
  return new ParleyError('BAD_FIELD', `${field} ${problem}`, { field });
}
