/**
 * File endpoints for the plain API. A file is uploaded through this server in a single request, and fetched by ID.
 * Parts are stored as they arrive, so the whole file is never held in memory.
 */
import { Busboy, type BusboyFileStream } from '@fastify/busboy';
import { ParleyError } from '../../../core/errors.ts';
import { FairPool } from '../../../core/concurrency/fair-pool.ts';
import { decodeUuid, encodeId } from '../../../core/ids.ts';
import { getHeader, type HttpRequest } from '../../http/exchange.ts';
import type { MediaPort } from '../../../api/routines/ports.ts';
import { authorizeRead } from '../../../api/roles/bots.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { requireCaller } from '../../../api/runtime/unary-calls.ts';
import type { JsonCalls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import { toMediaColumns, asNumber, asObject, asString } from './columns.ts';
import { readCountField, readTextField } from './fields.ts';
import type { PlainResponse } from './plain-messages.ts';
import { readTimePage } from '../../../core/paging/time-pages.ts';
import type { CallerContext } from '../../../api/methods/caller.ts';

interface FileInfo {
  readonly name: string;
  readonly mimeType: string;
  readonly kind: string;
  /** The actual size may be smaller. */
  readonly sizeBytes: number;
}

interface Upload {
  readonly mediaId: string;
  readonly partBytes: number;
  readonly body: AsyncIterable<Uint8Array>;
}

const LIST_MAX = 200;
/** Each upload buffers a part. The bodies of further uploads stay unread until their turn. */
const UPLOADS_PER_ACCOUNT_MAX = 16;
const WAITING_UPLOADS_MAX = 4096;

export class PlainMedia {
  readonly #calls: JsonCalls;
  readonly #media: MediaPort | undefined;
  readonly #uploads = new FairPool({
    slots: Infinity,
    slotsPerOwner: UPLOADS_PER_ACCOUNT_MAX,
    waitingMax: WAITING_UPLOADS_MAX,
    createFullError: () =>
      new ParleyError(
        'OVERLOADED',
        `too many uploads are waiting: retry with at most ${UPLOADS_PER_ACCOUNT_MAX} at a time`,
        { limit: 'uploads' },
        { retryAfterMs: 1000 },
      ),
  });

  constructor(calls: JsonCalls, media: MediaPort | undefined) {
    this.#calls = calls;
    this.#media = media;
  }

  /** Registers a file, whose content is then uploaded to `upload_url` with PUT. */
  async create(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const { mediaId } = await this.#beginUpload(
      {
        name: readTextField(fields, 'file_name'),
        mimeType: readTextField(fields, 'mime_type'),
        kind: readTextField(fields, 'kind'),
        sizeBytes: readCountField(fields, 'size'),
      },
      context,
    );
    const url = `/media/${mediaId}`;
    return { status: 201, json: { media_id: mediaId, media_url: url, upload_url: url } };
  }

  /** Redirects to the content. The redirect URL is valid for a few minutes. */
  async file(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const mediaId = parseMediaId(readTextField(fields, 'media_id'));
    const { json } = await this.#calls.call('Media.Get', { mediaId }, context);
    const location = asString(json['url']);
    if (json['state'] === 'failed')
      throw new ParleyError(
        'MEDIA_UNKNOWN',
        'the server rejected this file while processing it: upload it again or contact your admin',
      );
    if (json['state'] === 'processing')
      throw new ParleyError('MEDIA_NOT_READY', 'the file is being processed: try again shortly');
    if (location === '')
      throw new ParleyError('MEDIA_NOT_READY', 'the file has not been fully uploaded yet');
    return { status: 302, json: { media_id: mediaId, media_url: location }, headers: { location } };
  }

  async list(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const limit = Math.min(LIST_MAX, readCountField(fields, 'limit') || LIST_MAX);
    const caller = requireCaller(context);
    authorizeRead(caller, 'media');
    const { items, nextPageToken } = await readTimePage(
      {
        prefix: 'med',
        owner: caller.userId,
        limit,
        read: (after) => this.#requireMedia().listMedia(caller.userId, limit, after),
        getPosition: ({ createTimeMs, mediaId }) => ({ timeMs: createTimeMs, id: mediaId }),
      },
      readTextField(fields, 'page_token'),
    );
    return {
      status: 200,
      json: { media: items.map(toMediaColumns), next_page_token: nextPageToken || null },
    };
  }

  /** Accepts a file in the request body, either raw (if it was registered first) or in a form. */
  async upload(
    request: HttpRequest,
    fields: Fields,
    context: CallerContext,
  ): Promise<PlainResponse> {
    const mediaId = readTextField(fields, 'media_id');
    const length = Number(getHeader(request, 'content-length') || Number.NaN);
    if (!(length > 0)) throw badField('Content-Length', 'is required');
    const store = async (): Promise<PlainResponse> => {
      if (mediaId === '') return this.#uploadForm(request, length, context);
      const { json } = await this.#calls.call('Media.OpenParts', { mediaId }, context);
      const partBytes = asNumber(json['partBytes']);
      return this.#receive({ mediaId, partBytes, body: request.body }, context);
    };
    const { userId } = requireCaller(context);
    const { signal } = request;
    return this.#uploads.run(userId, store, signal).catch((error: unknown) => {
      throw error === signal.reason
        ? new ParleyError('CANCELED', 'the client disconnected')
        : error;
    });
  }

  async #uploadForm(
    request: HttpRequest,
    sizeBytes: number,
    context: CallerContext,
  ): Promise<PlainResponse> {
    const type = getHeader(request, 'content-type');
    if (!/^multipart\/form-data;/i.test(type))
      throw new ParleyError('MEDIA_TYPE', 'send a form (multipart/form-data) with a file, or JSON');
    const form = new Busboy({
      headers: { 'content-type': type },
      limits: { files: 1, fields: 10, fieldSize: 1024 },
    });
    let file: BusboyFileStream | undefined;
    const answered = new Promise<PlainResponse>((done, fail) => {
      let stored: Promise<PlainResponse> | undefined;
      let kind = '';
      form.on('field', (field, value) => {
        if (field !== 'kind') return;
        if (stored === undefined) kind = value;
        else fail(badField('kind', 'must come before the file in the form'));
      });
      // oxlint-disable-next-line max-params -- the library defines this signature
      form.on('file', (_field, body, name, _encoding, mimeType) => {
        const about = { name: decodeFileName(name), mimeType, kind, sizeBytes };
        file = body;
        stored = this.#uploadFormFile(body, about, context);
        stored.catch((error: Error) => {
          body.resume();
          fail(error);
        });
      });
      form.on('filesLimit', () =>
        fail(badField('file', 'occurs more than once: upload one file per request')),
      );
      // Do not report success until the form ends, because a second file may follow the first.
      form.on('finish', () => {
        if (stored === undefined) fail(badField('file', 'is required'));
        else stored.then(done, fail);
      });
      form.on('error', () => fail(new ParleyError('MALFORMED', 'the form cannot be parsed')));
    });
    const piped = pipeToForm(request.body, form);
    // After a disconnect, the file's reader would wait forever.
    piped.catch(() => file?.destroy());
    // On an error, respond immediately and discard the rest of the body.
    await Promise.race([piped, answered]);
    return answered;
  }

  async #uploadFormFile(
    body: BusboyFileStream,
    about: FileInfo,
    context: CallerContext,
  ): Promise<PlainResponse> {
    const begun = await this.#beginUpload(about, context);
    return this.#receive({ ...begun, body }, context).catch((error: unknown) => {
      // The client cannot resume a form, whose size would otherwise count until the upload expires.
      this.#requireMedia()
        .deleteMedia(requireCaller(context).userId, begun.mediaId)
        .catch(() => undefined);
      throw error;
    });
  }

  async #beginUpload(about: FileInfo, context: CallerContext): Promise<Omit<Upload, 'body'>> {
    const { json } = await this.#calls.call('Media.Create', { ...about }, context);
    const mediaId = asString(asObject(json['media'])['mediaId']);
    return { mediaId, partBytes: asNumber(json['partBytes']) };
  }

  async #receive(
    { mediaId, partBytes, body }: Upload,
    context: CallerContext,
  ): Promise<PlainResponse> {
    const { userId } = requireCaller(context);
    const media = this.#requireMedia();
    let number = 0;
    let sizeBytes = 0;
    for await (const part of splitIntoParts(body, partBytes)) {
      number += 1;
      sizeBytes += part.length;
      await media.putMediaPart(userId, mediaId, number, part);
    }
    if (sizeBytes === 0) throw badField('file', 'must not be empty');
    await media.setMediaSize(userId, mediaId, sizeBytes);
    await this.#calls.call('Media.Complete', { mediaId }, context);
    const json = { media_id: mediaId, media_url: `/media/${mediaId}`, upload_url: null };
    return { status: 201, json };
  }

  #requireMedia(): MediaPort {
    if (this.#media === undefined)
      throw new ParleyError('FEATURE_DISABLED', 'file uploads are disabled on this server');
    return this.#media;
  }
}

/** Browsers and curl escape exactly these three characters. A part might not have a file name. */
function decodeFileName(name: string | undefined): string {
  return (name ?? '').replace(/%(22|0D|0A)/g, (escape) => decodeURIComponent(escape));
}

/** Accepts a media ID either as is or in the UUID form used in the PostgreSQL tables. */
function parseMediaId(text: string): string {
  const raw = decodeUuid(text);
  return raw === undefined ? text : encodeId('med', raw);
}

/** Splits the body into full parts and a final remainder. */
async function* splitIntoParts(
  body: AsyncIterable<Uint8Array>,
  partBytes: number,
): AsyncGenerator<Uint8Array> {
  let chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body)
    for (let at = 0; at < chunk.length;) {
      const taken = chunk.subarray(at, at + partBytes - size);
      chunks.push(taken);
      size += taken.length;
      at += taken.length;
      if (size < partBytes) continue;
      yield Buffer.concat(chunks);
      chunks = [];
      size = 0;
    }
  if (size > 0) yield Buffer.concat(chunks);
}

async function pipeToForm(
  body: AsyncIterable<Uint8Array>,
  form: InstanceType<typeof Busboy>,
): Promise<void> {
  for await (const chunk of body)
    if (!form.write(chunk)) await new Promise<void>((done) => form.once('drain', done));
  form.end();
}
