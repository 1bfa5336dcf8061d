import { extname } from 'node:path';
import type * as Picker from 'expo-image-picker';
import { Platform } from 'react-native';
import { checkNoModal, type Choice, media, writeTemporaryFile } from '../media-state.ts';
import { getPermission, requestPermission } from '../permissions.ts';

export const UIImagePickerPreferredAssetRepresentationMode = { Compatible: 'compatible' };

export const requestCameraPermissionsAsync = () => requestPermission('camera');

export async function launchCameraAsync(options: Picker.ImagePickerOptions) {
  const isIos = Platform.OS === 'ios';
  const code = isIos ? 'ERR_MISSING_CAMERA_PERMISSION' : 'ERR_USER_REJECTED_PERMISSIONS';
  if (!(await (isIos ? getPermission : requestPermission)('camera')).granted)
    throw Object.assign(new Error('Missing camera permission'), { code });
  const result = await launchImageLibraryAsync(options);
  if (isIos) for (const asset of result.assets ?? []) asset.fileName = null;
  return result;
}

export async function launchImageLibraryAsync(options: Picker.ImagePickerOptions) {
  checkNoModal(Platform.OS);
  const state = media();
  const limit = options.allowsMultipleSelection ? options.selectionLimit || Infinity : 1;
  const choices = state.choices.splice(0).slice(0, limit);
  if (!state.destroysApp) return toResult(choices);
  state.destroysApp = false;
  state.pendingChoices = choices;
  return new Promise<never>(() => undefined);
}

export async function getPendingResultAsync() {
  const choices = media().pendingChoices;
  media().pendingChoices = undefined;
  return choices && Platform.OS === 'android' ? toResult(choices) : null;
}

function toResult(choices: Choice[]): Picker.ImagePickerResult {
  const assets = choices.map(
    ({ name, mimeType, buffer, width = 0, height = 0, duration = null }) => ({
      type: mimeType.startsWith('video/') ? ('video' as const) : ('image' as const),
      uri: writeTemporaryFile('Caches/ImagePicker', extname(name), buffer),
      fileName: name,
      fileSize: buffer.length,
      ...{ mimeType, width, height, duration },
    }),
  );
  return assets.length === 0 ? { canceled: true, assets: null } : { canceled: false, assets };
}
