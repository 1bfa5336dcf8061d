/** Test helper: a media service that tracks only the owners of files and the messages that reference them. */
import { encodeId, newRawId } from '../../core/ids.ts';
import type { ListedMedia, MediaPort } from '../../api/routines/ports.ts';
import type {
  MediaProblem,
  MediaReferences,
  MessageLocation,
} from '../../api/routines/media-operations.ts';

export class FakeMedia implements MediaPort {
  /** Owners, keyed by file ID. */
  readonly owners: Map<string, string> = new Map();
  readonly unfinished: Set<string> = new Set();
  /** The types of non-image files, keyed by file ID. */
  readonly types: Map<string, string> = new Map();
  /** The locations of the messages that reference each file, keyed by file ID. */
  readonly places: Map<string, readonly MessageLocation[]> = new Map();
  readonly named: MediaReferences[] = [];
  readonly changes: object[] = [];
  /** The parts uploaded through the gateway. */
  readonly taken: Buffer[] = [];
  /** The names of created files. */
  readonly names: string[] = [];

  createMedia(owner: string, { name }: { readonly name: string }): Promise<object> {
    this.names.push(name);
    const mediaId = encodeId('med', newRawId(Date.now()));
    this.owners.set(mediaId, owner);
    return Promise.resolve({ media: { mediaId, state: 'uploading' }, partBytes: 8, parts: [] });
  }

  openMediaParts(_owner: string, mediaId: string): Promise<object> {
    return Promise.resolve({ media: { mediaId, state: 'uploading' }, partBytes: 8 });
  }

  completeMedia(_owner: string, mediaId: string): Promise<object> {
    return this.showMedia(mediaId);
  }

  showMedia(mediaId: string): Promise<object> {
    const mimeType = this.types.get(mediaId) ?? 'image/png';
    return Promise.resolve({ mediaId, state: 'ready', url: '/file', mimeType });
  }

  isMediaOf(owner: string, mediaId: string): Promise<boolean> {
    return Promise.resolve(this.owners.get(mediaId) === owner);
  }

  placesOfMedia(mediaId: string): Promise<readonly MessageLocation[]> {
    return Promise.resolve(this.places.get(mediaId) ?? []);
  }

  nameMedia(owner: string, naming: MediaReferences): Promise<readonly MediaProblem[]> {
    const problems = naming.mediaIds.flatMap((mediaId): MediaProblem[] => {
      const found = this.owners.get(mediaId);
      if (found === undefined) return [{ mediaId, trouble: 'unknown' }];
      if (found !== owner && !naming.readable.includes(mediaId))
        return [{ mediaId, trouble: 'foreign' }];
      return this.unfinished.has(mediaId) ? [{ mediaId, trouble: 'not-ready' }] : [];
    });
    if (problems.length === 0) this.named.push(naming);
    return Promise.resolve(problems);
  }

  mediaChanged(place: object): Promise<void> {
    this.changes.push(place);
    return Promise.resolve();
  }

  putMediaPart(
    _owner: string,
    _mediaId: string,
    _number: number,
    bytes: Uint8Array,
  ): Promise<void> {
    this.taken.push(Buffer.from(bytes));
    return Promise.resolve();
  }

  getImageUrl(mediaId: string): Promise<string> {
    return Promise.resolve(`/picture/${mediaId}`);
  }

  readPlaintext(): Promise<never> {
    return Promise.reject(new Error('the fake stores no contents'));
  }

  checkPieceLink(): Promise<never> {
    return Promise.reject(new Error('the fake issues no piece links'));
  }

  putPiece(): Promise<never> {
    return this.checkPieceLink();
  }

  setMediaSize(): Promise<void> {
    return Promise.resolve();
  }

  listMedia(uploaderId: string): Promise<readonly ListedMedia[]> {
    const own = [...this.owners].filter(([, owner]) => owner === uploaderId);
    return Promise.resolve(
      own.map(([mediaId]) => ({
        mediaId,
        uploaderId,
        kind: 'image',
        messageId: '',
        createTimeMs: 1,
      })),
    );
  }

  makeLinkCard(_owner: string, url: string): Promise<object> {
    return Promise.resolve({ card: { url, title: 'A page' } });
  }

  deleteMedia(_owner: string, mediaId: string): Promise<void> {
    this.owners.delete(mediaId);
    return Promise.resolve();
  }
}
