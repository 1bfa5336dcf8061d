/** The pickers, the encoder and the recorder leave unencrypted copies in the cache folder, which would outlast a sign-out. */
import { Directory, File, Paths } from 'expo-file-system';
import { Platform } from 'react-native';

const FOLDERS = ['ImagePicker', 'ImageManipulator', 'DocumentPicker', 'Audio', 'ExpoAudio'];

/** Never deletes an original. The iOS document picker puts its copies in the app's `tmp/…-Inbox`. */
export function deleteTemporaryFile(uri: string | null | undefined): void {
  if (!uri?.startsWith('file:')) return;
  try {
    if (uri.startsWith(Paths.cache.uri) || /\/tmp\/[^/]+-Inbox\//.test(uri)) new File(uri).delete();
  } catch {
    // The file is gone, or the next start deletes it.
  }
}

export function listTemporaryFiles(): string[] {
  if (Platform.OS === 'web') return [];
  try {
    return [...FOLDERS.map((name) => new Directory(Paths.cache.uri, name)), ...listInboxes()]
      .flatMap((folder) => (folder.exists ? folder.list() : []))
      .map(({ uri }) => uri);
  } catch {
    // The system can empty these folders at any time. The next start lists them again.
    return [];
  }
}

function listInboxes(): Directory[] {
  if (Platform.OS !== 'ios') return [];
  const folder = new Directory(Paths.document.uri.replace(/Documents\/?$/, 'tmp'));
  return (folder.exists ? folder.list() : [])
    .filter((entry) => entry instanceof Directory)
    .filter(({ name }) => name.endsWith('-Inbox'));
}
