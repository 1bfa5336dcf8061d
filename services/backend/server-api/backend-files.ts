/** The files of an application's backend. Their uploader is the application's system user. */
import { hash } from 'node:crypto';
import { EMPTY, sameBytes } from '../../../core/bytes.ts';
import { NO_ID } from '../../../core/commands/command.ts';
import { ParleyError, ignoreReason } from '../../../core/errors.ts';
import { BACKEND_FILE_BYTES_MAX } from '../../../core/rules/field-limits.ts';
import { encodeId, SEQUENCE_MAX } from '../../../core/ids.ts';
import { getFileKeys, getMediaIds } from '../../../core/rules/message-media.ts';
import { getSystemUser } from '../../../core/rules/system-user.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { retainFiles, type FileAccess } from '../../../api/media/media-calls.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type {
  GetFileRequest,
  UploadFileRequest,
} from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { Media } from '../../../proto/gen/parley/v1/types_pb.ts';
import { unknownMediaError } from '../../media/file-names.ts';
import type { MediaService } from '../../media/media.ts';
import type { ResolvedUser, ServerCallContext } from './contract.ts';
import type { ConversationAccess } from './conversation-access.ts';
import type { ConversationStore } from './conversation-store.ts';
import { findMessage } from './pages.ts';
import { deriveRequestId } from './request-rules.ts';
import { perform } from '../../../api/routines/routine.ts';
import { runRoutine } from '../../../platform/broker-client/routine-runner.ts';

interface BackendFilesOptions {
  readonly media: MediaService;
  readonly store: ConversationStore;
  readonly access: ConversationAccess;
  readonly context: Pick<GatewayContext, 'features'>;
}

type Call = Pick<ServerCallContext, 'application'>;

export class BackendFiles {
  readonly #options: BackendFilesOptions;

  constructor(options: BackendFilesOptions) {
    this.#options = options;
  }

  async upload(request: Plain<UploadFileRequest>, call: ServerCallContext): Promise<Fields<Media>> {
    const { name, mimeType, kind, data, idempotencyKey } = request;
    const media = this.#requireMedia();
    checkSize(data);
    const owner = getOwner(call);
    // A file's hash covers the hashes of its parts, and this file has one part.
    const sha256 = hash('sha256', hash('sha256', data, 'buffer'), 'buffer');
    const upload = await media.createMedia(owner, {
      requestId: deriveRequestId(owner, idempotencyKey),
      kind,
      mimeType,
      name,
      sizeBytes: data.length,
      sha256,
      encrypted: false,
      parts: [],
    });
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the service never returns an encoded file
    const file = upload.media as Plain<Media>;
    call.addTarget(file.mediaId);
    if (!sameBytes(file.sha256, sha256))
      throw new ParleyError(
        'IDEMPOTENCY_CONFLICT',
        'this idempotency key was already used for a different file: use a new key',
      );
    // Another attempt with the same key has completed the upload.
    await media.putMediaPart(owner, file.mediaId, 1, data).catch(ignoreReason('MEDIA_UNKNOWN'));
    return media.completeMedia(owner, file.mediaId, sha256);
  }

  async get(request: Plain<GetFileRequest>, call: ServerCallContext): Promise<Fields<Media>> {
    const media = this.#requireMedia();
    const keys = await this.#findKeys(request, call);
    call.addTarget(request.mediaId);
    return media.showPlaintext(getOwner(call), request.mediaId, keys);
  }

  /** Returns the keys that the application's messages give for the file. Rejects if the backend cannot access the file. */
  async #findKeys(
    { mediaId, conversation, sequence }: Plain<GetFileRequest>,
    call: ServerCallContext,
  ): Promise<readonly Uint8Array[]> {
    const { store, access } = this.#options;
    if (conversation !== '' || sequence !== 0) {
      if (sequence < 0) throw badField('sequence', 'must not be negative');
      if (conversation === '' || sequence === 0)
        throw badField('sequence', 'and conversation must be set together');
      const message = await findMessage(store, await access.resolve(conversation, call), sequence);
      if (!getMediaIds(message?.content).includes(mediaId)) throw unknownMediaError();
      return getFileKeys(message?.content, mediaId);
    }
    if (await this.#requireMedia().isMediaOf(getOwner(call), mediaId)) return [EMPTY];
    const found: Uint8Array[][] = [];
    for await (const keys of this.#readKeys(mediaId, call)) found.unshift(keys);
    if (found.length === 0) throw unknownMediaError();
    return found.flat();
  }

  /** A backend can attach its own files and the sender's. */
  getAccess(sender: ResolvedUser | undefined, call: ServerCallContext): FileAccess {
    const owner = getOwner(call);
    if (sender === undefined) return { owner };
    return {
      owner,
      allowsForeign: (id) =>
        perform({ ask: 'check', run: () => this.#canAttachAs(sender, id, call) }),
    };
  }

  /** A group's photo is served to anyone who knows its ID, so it must be one of the backend's own files. */
  async retainGroupImage(
    group: Uint8Array,
    mediaId: string,
    call: ServerCallContext,
  ): Promise<void> {
    const media = this.#requireMedia();
    const photo = { conversation: group, clientMessageId: NO_ID, mediaIds: [mediaId], changes: 0 };
    const veto = await runRoutine(retainFiles(photo, { owner: getOwner(call) }), { files: media });
    if (veto !== undefined)
      throw new ParleyError(
        veto,
        'the photo is unknown or not ready: use a ready file from UploadFile',
      );
    // Releases the previous photo. If this fails, a periodic scan releases it.
    await media
      .mediaChanged({ conversation: group, sequence: SEQUENCE_MAX })
      .catch(() => undefined);
  }

  /** Whether the uploader shared the file in another application, and nowhere within the caller's reach. */
  async isForeign(uploader: string, mediaId: string, call: Call): Promise<boolean> {
    const { media, store } = this.#options;
    if (!(await media.isMediaOf(uploader, mediaId))) return false;
    for (const { conversation } of await media.placesOfMedia(mediaId)) {
      const details = await store
        .readDetails(conversation)
        .catch(ignoreReason('CONVERSATION_UNKNOWN'));
      if (details !== undefined && details.application !== call.application.id)
        return !(await this.#isAttached(mediaId, call));
    }
    return false;
  }

  async #canAttachAs(
    sender: ResolvedUser,
    mediaId: string,
    call: ServerCallContext,
  ): Promise<boolean> {
    const media = this.#requireMedia();
    if (!(await media.isMediaOf(sender.userId, mediaId))) return false;
    if (sender.isAppUser || (await this.#isAttached(mediaId, call))) return true;
    // A workspace account's unsent files belong to the workspace, and its other files to their conversations.
    if (call.application.isConfined) return false;
    for (const { conversation } of await media.placesOfMedia(mediaId))
      if (!(await this.#options.access.find(conversation, call.application))) return false;
    return true;
  }

  /** Whether a message in one of the application's conversations currently refers to the file. */
  async #isAttached(mediaId: string, call: Call): Promise<boolean> {
    return (await this.#readKeys(mediaId, call).next()).done !== true;
  }

  /** Yields the file's keys for each of the application's messages that refer to it, newest first. */
  async *#readKeys(mediaId: string, { application }: Call): AsyncGenerator<Uint8Array[]> {
    const { store, access } = this.#options;
    for (const { conversation, sequence } of await this.#requireMedia().placesOfMedia(mediaId)) {
      if ((await access.find(conversation, application)) === undefined) continue;
      const message = await findMessage(store, conversation, sequence);
      if (getMediaIds(message?.content).includes(mediaId))
        yield getFileKeys(message?.content, mediaId);
    }
  }

  #requireMedia(): MediaService {
    const { media, context } = this.#options;
    if (context.features.includes('media')) return media;
    throw new ParleyError(
      'FEATURE_DISABLED',
      'files are disabled on this server: remove media from PARLEY_FEATURES_OFF',
    );
  }
}

function getOwner({ application }: ServerCallContext): string {
  return encodeId('usr', getSystemUser(application.id));
}

function checkSize({ length }: Uint8Array): void {
  if (length === 0) throw badField('data', 'must not be empty');
  if (length > BACKEND_FILE_BYTES_MAX)
    throw new ParleyError(
      'PAYLOAD_TOO_LARGE',
      `data has ${length} bytes, but the limit is ${BACKEND_FILE_BYTES_MAX}: send a link to a larger file`,
      { field: 'data', max: String(BACKEND_FILE_BYTES_MAX) },
    );
}
