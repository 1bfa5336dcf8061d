/** Remembers each capture and recording until it is staged or discarded, because it exists nowhere else. */
import { File, Paths } from 'expo-file-system';
import { useSyncExternalStore } from 'react';
import { Platform } from 'react-native';
import { strings } from '../i18n/strings.ts';
import type { PickedFile } from './pick-files.ts';
import { deleteTemporaryFile, listTemporaryFiles } from './temporary-files.ts';

export interface Original {
  readonly draftKey: string;
  readonly file: PickedFile;
  /** Undefined while the file is being staged. */
  readonly problem?: string;
}

const listeners = new Set<() => void>();
let originals: readonly Original[] | undefined;

export function useOriginals(): readonly Original[] {
  return useSyncExternalStore(subscribe, getOriginals);
}

export function holdOriginal(original: Original): void {
  save([...getOriginals().filter(({ file }) => file.uri !== original.file.uri), original]);
}

/** Also deletes the file. */
export function releaseOriginal(uri: string): void {
  deleteTemporaryFile(uri);
  const others = getOriginals().filter(({ file }) => file.uri !== uri);
  if (others.length < getOriginals().length) save(others);
}

/** Lists the temporary files that are not held. iOS has several paths to one folder, so this compares names. */
export function listLeftovers(): string[] {
  const getName = (uri: string): string => uri.slice(uri.lastIndexOf('/'));
  const held = new Set(getOriginals().map(({ file }) => getName(file.uri)));
  return listTemporaryFiles().filter((uri) => !held.has(getName(uri)));
}

/** Call this while nobody is signed in. */
export function eraseTemporaryFiles(): void {
  save([]);
  for (const uri of listTemporaryFiles()) deleteTemporaryFile(uri);
}

function subscribe(listener: () => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}

function getOriginals(): readonly Original[] {
  return (originals ??= load());
}

/** The user decides whether to try again, because preparing the file may be what ended the app. */
function load(): Original[] {
  if (Platform.OS === 'web') return [];
  try {
    return (JSON.parse(getListFile().textSync()) as Original[])
      .filter(({ file }) => new File(file.uri).exists)
      .map((each) => ({ ...each, problem: strings.fileRejected(each.file.name, '').trim() }));
  } catch {
    return [];
  }
}

function save(next: readonly Original[]): void {
  originals = next;
  for (const listener of listeners) listener();
  if (Platform.OS === 'web') return;
  try {
    if (next.length === 0) getListFile().delete();
    else getListFile().writeSync(JSON.stringify(next));
  } catch {
    // If not even the list fits on the disk, it lasts until the app ends.
  }
}

function getListFile(): File {
  return new File(Paths.cache.uri, 'originals.json');
}
