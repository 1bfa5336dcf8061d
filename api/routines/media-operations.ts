/** The operations of services/media that routines can call. */
import type { FileKey } from '../../core/rules/message-media.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type * as pb from '../../proto/gen/parley/client/v1/media_pb.ts';
import type { Media } from '../../proto/gen/parley/v1/types_pb.ts';

/** A message with file references that is about to be sent. */
export interface MediaReferences {
  readonly mediaIds: readonly string[];
  /** The files that must pass the virus scan. Empty only for end-to-end encrypted content. */
  readonly keys: readonly FileKey[];
  readonly conversation: Uint8Array;
  readonly clientMessageId: Uint8Array;
  /** For an edit, the sequence number of the message being edited. Otherwise 0. */
  readonly sequence: number;
  /** Files uploaded by other users that the caller is allowed to read. */
  readonly readable: readonly string[];
}

export interface MediaProblem {
  readonly mediaId: string;
  /** `foreign` means that another user uploaded the file and nothing shows that the caller is allowed to read it. */
  readonly trouble: 'unknown' | 'not-ready' | 'foreign';
}

export interface MessageLocation {
  readonly conversation: Uint8Array;
  readonly sequence: number;
}

export interface MediaOperations {
  createMedia(
    owner: string,
    request: Plain<pb.CreateMediaRequest>,
    isGuest?: boolean,
  ): Promise<Fields<pb.Upload>>;
  openMediaParts(
    owner: string,
    mediaId: string,
    parts: readonly Plain<pb.PartHash>[],
  ): Promise<Fields<pb.Upload>>;
  completeMedia(owner: string, mediaId: string, sha256: Uint8Array): Promise<Fields<Media>>;
  showMedia(mediaId: string, keys: readonly Uint8Array[]): Promise<Fields<Media>>;
  isMediaOf(owner: string, mediaId: string): Promise<boolean>;
  placesOfMedia(mediaId: string): Promise<readonly MessageLocation[]>;
  nameMedia(owner: string, naming: MediaReferences): Promise<readonly MediaProblem[]>;
  mediaChanged(place: MessageLocation): Promise<void>;
  deleteMedia(owner: string, mediaId: string): Promise<void>;
  makeLinkCard(owner: string, url: string): Promise<Fields<pb.MakeLinkCardResponse>>;
}
