/** What the user chooses in the system's pickers, and what the phone's players and other apps receive. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { deviceState, getDevice } from './device.ts';

export interface Choice {
  readonly name: string;
  readonly mimeType: string;
  readonly buffer: Buffer;
  readonly width?: number;
  readonly height?: number;
  readonly duration?: number;
}

export interface Playback {
  readonly uri: string;
  playing: boolean;
}

export const media = deviceState('media', () => ({
  /** The next picker returns these files, or is canceled if there are none. */
  choices: [] as Choice[],
  /** Android destroys the app while the next picker is open. */
  destroysApp: false,
  pendingChoices: undefined as Choice[] | undefined,
  /** Makes iOS pause the recorder. */
  isInCall: false,
  recordedMs: 2000,
  /** Makes Android's recorder fail when it stops. */
  encoderFails: false,
  /** On iOS, other apps are silent while the app's audio session is active. */
  isSessionActive: false,
  /** The tags that prevent auto-lock. */
  wakeLocks: new Set<string>(),
  modalCount: 0,
  players: [] as Playback[],
  passedOn: [] as { how: 'preview' | 'share'; uri: string }[],
}));

/** iOS pickers report their result before they have closed. A modal that then closes below one freezes the app. */
export function checkNoModal(os: string): void {
  if (os === 'ios' && media().modalCount > 0) throw new Error('A modal presented the picker');
}

/** `folder` is relative to the app's container. Returns the URI. */
export function writeTemporaryFile(folder: string, extension: string, bytes: Uint8Array): string {
  const path = join(getDevice().folder, folder, randomUUID() + extension);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
  return pathToFileURL(path).href;
}

/** AVFoundation has no WebM support. */
export function canPlay(uri: string, os: string): boolean {
  const bytes = readFileSync(new URL(uri));
  return bytes.includes('ftyp') || (os === 'android' && bytes[0] === 0x1a);
}

/** Expo's base class for native objects, which are unusable once released. */
export class SharedObject {
  readonly #listeners = new Set<{ name: string; listener: (event: object) => void }>();
  #isReleased = false;

  addListener(name: string, listener: (event: object) => void) {
    const entry = { name, listener };
    this.#listeners.add(entry);
    return { remove: () => void this.#listeners.delete(entry) };
  }

  emit(name: string, event: object): void {
    for (const entry of this.#listeners) if (entry.name === name) entry.listener(event);
  }

  release(): void {
    this.#isReleased = true;
  }

  protected assertUsable(): void {
    if (this.#isReleased) throw new Error('Cannot use shared object that was already released');
  }
}
