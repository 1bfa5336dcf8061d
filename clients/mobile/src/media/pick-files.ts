/** Opens the system's camera and pickers. The pickers need no permission. */
import type { LocalFile } from '@parley/sdk/react-native';
import { requestRecordingPermissionsAsync } from 'expo-audio';
import { getDocumentAsync } from 'expo-document-picker';
import * as Picker from 'expo-image-picker';
import { Platform } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { PermissionError } from './file-problems.ts';

export interface PickedFile {
  readonly kind: 'photo' | 'video' | 'document' | 'voice';
  readonly uri: string;
  readonly name: string;
  readonly mimeType: string;
  readonly sizeBytes: number | undefined;
  readonly width?: number;
  readonly height?: number;
  readonly durationMs?: number;
  readonly waveform?: NonNullable<LocalFile['waveform']>;
  /** The camera and the recorder keep no other copy. */
  readonly isOriginal?: boolean;
}

export async function pickFromLibrary(options: Picker.ImagePickerOptions): Promise<PickedFile[]> {
  const result = await Picker.launchImageLibraryAsync({
    // iOS then converts HEVC to H.264, which every browser plays.
    preferredAssetRepresentationMode:
      Picker.UIImagePickerPreferredAssetRepresentationMode.Compatible,
    shouldDownloadFromNetwork: true,
    ...options,
  });
  return toPickedFiles(result);
}

/** Android's camera cannot switch between photos and videos, so the caller chooses. */
export async function capture(options: Picker.ImagePickerOptions): Promise<PickedFile[]> {
  if (!(await Picker.requestCameraPermissionsAsync()).granted)
    throw new PermissionError(strings.cameraNeeded);
  // Without the permission, iOS records a silent video. Android's camera app has its own.
  if (options.mediaTypes === 'videos' && Platform.OS === 'ios') await requireMicrophone();
  return toPickedFiles(await Picker.launchCameraAsync(options), true);
}

export async function requireMicrophone(): Promise<void> {
  if (!(await requestRecordingPermissionsAsync()).granted)
    throw new PermissionError(strings.microphoneNeeded);
}

export async function pickDocuments(): Promise<PickedFile[]> {
  // The SDK makes its own copy, after it has checked the size.
  const { assets } = await getDocumentAsync({ multiple: true, copyToCacheDirectory: false });
  return (assets ?? []).map(({ uri, name, mimeType, size }) => ({
    kind: 'document',
    uri,
    name,
    mimeType: mimeType ?? 'application/octet-stream',
    sizeBytes: size ?? undefined,
  }));
}

/** Returns what the user chose after Android had destroyed the app to free memory for the camera or picker. */
export async function takePendingFiles(): Promise<PickedFile[]> {
  const result = await Picker.getPendingResultAsync();
  return result !== null && 'assets' in result ? toPickedFiles(result, true) : [];
}

function toPickedFiles({ assets }: Picker.ImagePickerResult, isOriginal = false): PickedFile[] {
  return (assets ?? []).map(({ type, uri, fileName, mimeType, fileSize, ...asset }) => ({
    kind: type === 'video' ? 'video' : 'photo',
    uri,
    name: fileName ?? (type === 'video' ? 'video' : 'photo'),
    mimeType: mimeType ?? (type === 'video' ? 'video/mp4' : 'image/jpeg'),
    sizeBytes: fileSize ?? undefined,
    isOriginal,
    width: Math.round(asset.width),
    height: Math.round(asset.height),
    ...(asset.duration && { durationMs: Math.round(asset.duration) }),
  }));
}
