/** Extracts the metadata that a message needs from a selected file: its display size, a tiny preview and its duration. */
import type { OutgoingFile } from '@parley/sdk';
import { workerUrl } from '../worker/policy.ts';
import { cameraKindOf, kindOf } from './file-kind.ts';
import { previewSizeOf } from './image-size.ts';
import { findImageLocation, findVideoLocation } from './location-metadata.ts';
import type { Shrunk } from './picture-worker.ts';
// oxlint-disable-next-line import/default -- the build makes it
import pictureWorker from './picture-worker.ts?worker&url';

/** If the player has not loaded a file's metadata within this time, assume that it cannot play the file. */
const PLAYER_MS = 8_000;
/** The maximum time to wait for a video preview. */
const PREVIEW_MS = 3_000;
const BINARY = 'application/octet-stream';

export async function prepared(file: File): Promise<OutgoingFile> {
  const { name } = file;
  const kind = kindOf({ mimeType: file.type });
  // Reading fails if the file no longer exists. The upload reports that error later.
  const blob = await withoutLocation(file).catch(() => file);
  try {
    // Only Safari decodes HEIC.
    switch (/^image\/hei[cf]$/.test(file.type) ? 'picture' : kind) {
      case 'picture':
        return await picture(file, blob);
      case 'video':
        return { blob, name, ...(await video(file)), plain: true };
      case 'voice':
        return { blob, name, ...(await played(file, document.createElement('audio'), durationOf)) };
      case 'file':
        return { blob, name };
    }
  } catch {
    // Send the file anyway, as an opaque binary file.
    return { blob: kind === 'file' ? blob : blob.slice(0, blob.size, BINARY), name };
  }
}

/** Strips location metadata on the client, because the server cannot remove it from an encrypted file. */
async function withoutLocation(file: File): Promise<Blob> {
  const kind = cameraKindOf(file);
  if (kind === undefined) return file;
  const patches = await (kind === 'video' ? findVideoLocation : findImageLocation)({
    size: file.size,
    read: async (from, until) => new Uint8Array(await file.slice(from, until).arrayBuffer()),
  });
  if (patches.length === 0) return file;
  const parts: BlobPart[] = [];
  let end = 0;
  for (const { offset, bytes } of patches) {
    parts.push(file.slice(end, offset), bytes);
    end = offset + bytes.length;
  }
  return new Blob([...parts, file.slice(end)], { type: file.type });
}

async function picture(file: File, original: Blob): Promise<OutgoingFile> {
  const { file: blob, ...shown } = await shrunk(file);
  if (blob === undefined) return { blob: original, name: file.name, ...shown };
  const extension = blob.type.slice('image/'.length).replace('jpeg', 'jpg');
  return { blob, name: file.name.replace(/\.[^.]*$|$/, `.${extension}`), ...shown };
}

interface Answer {
  readonly id: number;
  readonly shrunk?: Shrunk;
}

const shrinking = {
  worker: undefined as Worker | undefined,
  next: 1,
  waiting: new Map<number, (shrunk: Shrunk | undefined) => void>(),
};

/** Rejects if the file is not an image. */
async function shrunk(file: File): Promise<Shrunk> {
  const { waiting } = shrinking;
  if (shrinking.worker === undefined) {
    const worker = new Worker(workerUrl(pictureWorker), { type: 'module' });
    worker.onmessage = ({ data }: MessageEvent<Answer>) => {
      waiting.get(data.id)?.(data.shrunk);
      waiting.delete(data.id);
    };
    worker.onerror = () => {
      for (const done of waiting.values()) done(undefined);
      waiting.clear();
      shrinking.worker = undefined;
    };
    shrinking.worker = worker;
  }
  const id = shrinking.next++;
  const answer = new Promise<Shrunk | undefined>((done) => waiting.set(id, done));
  shrinking.worker.postMessage({ id, file });
  const made = await answer;
  if (made === undefined) throw new TypeError('invalid image');
  return made;
}

function video(file: File): Promise<Omit<OutgoingFile, 'blob'>> {
  return played(file, document.createElement('video'), async (player) => {
    const { videoWidth: width, videoHeight: height } = player;
    // If the browser does not support the video codec, it plays only the audio.
    if (width === 0) return durationOf(player);
    const preview = await previewOf(player).catch(() => ({}));
    return { width, height, ...preview, ...durationOf(player) };
  });
}

async function previewOf(player: HTMLVideoElement): Promise<{ preview: string }> {
  // The first frame is often black.
  player.currentTime = Math.min(0.5, player.duration / 2);
  await happened(player, 'seeked', PREVIEW_MS);
  const size = previewSizeOf({ width: player.videoWidth, height: player.videoHeight });
  const canvas = Object.assign(document.createElement('canvas'), size);
  canvas.getContext('2d')?.drawImage(player, 0, 0, size.width, size.height);
  return { preview: canvas.toDataURL('image/webp', 0.5).split(',')[1] ?? '' };
}

/** Recordings made in a browser report an infinite duration. */
function durationOf({ duration }: HTMLMediaElement): { durationMs: number } {
  return { durationMs: Number.isFinite(duration) ? Math.round(duration * 1000) : 0 };
}

/** Rejects if the player cannot play the file. */
async function played<P extends HTMLMediaElement, T>(
  file: File,
  player: P,
  read: (player: P) => T | Promise<T>,
): Promise<T> {
  const url = URL.createObjectURL(file);
  try {
    player.preload = 'auto';
    player.muted = true;
    player.src = url;
    // iOS does not load anything without this call, and loads only the metadata until the video plays.
    player.load();
    await happened(player, 'loadedmetadata', PLAYER_MS);
    return await read(player);
  } finally {
    player.removeAttribute('src');
    URL.revokeObjectURL(url);
  }
}

function happened(
  player: HTMLMediaElement,
  event: 'loadedmetadata' | 'seeked',
  ms: number,
): Promise<void> {
  return new Promise((done, fail) => {
    const late = setTimeout(() => fail(new TypeError('the media player timed out')), ms);
    const end = (act: () => void) => (): void => {
      clearTimeout(late);
      act();
    };
    player.addEventListener(event, end(done), { once: true });
    player.addEventListener(
      'error',
      end(() => fail(new TypeError('cannot play the file'))),
      {
        once: true,
      },
    );
  });
}
