import { extname } from 'node:path';
import type * as Picker from 'expo-document-picker';
import { Platform } from 'react-native';
import { checkNoModal, media, writeTemporaryFile } from '../media-state.ts';

export async function getDocumentAsync(options: Picker.DocumentPickerOptions) {
  checkNoModal(Platform.OS);
  const { multiple = false, copyToCacheDirectory = true } = options;
  // iOS always imports a copy. Android returns the provider's `content://` URI, which is a file here.
  const source = Platform.OS === 'ios' ? 'tmp/org.example.parley-Inbox' : 'Provider';
  const folder = copyToCacheDirectory ? 'Caches/DocumentPicker' : source;
  const choices = media().choices.splice(0);
  const assets = choices.slice(0, multiple ? Infinity : 1).map(({ name, mimeType, buffer }) => ({
    uri: writeTemporaryFile(folder, extname(name), buffer),
    ...{ name, mimeType, size: buffer.length, lastModified: Date.now() },
  }));
  return assets.length === 0 ? { canceled: true, assets: null } : { canceled: false, assets };
}
