/** Lets the user choose a photo, and re-encodes it as JPEG, which also removes its location and other metadata. */
import type { OutgoingFile } from '@parley/sdk';
import { decodeBlob } from '@parley/sdk/react-native';
import { File, Paths } from 'expo-file-system';
import { ImageManipulator, SaveFormat } from 'expo-image-manipulator';
import { launchImageLibraryAsync } from 'expo-image-picker';

export interface PickedPhoto {
  readonly file: OutgoingFile;
  readonly uri: string;
}

const SIDE_PIXELS_MAX = 1600;

/** Resolves to undefined if the user cancels. */
export async function pickPhoto(): Promise<PickedPhoto | undefined> {
  const asset = (await launchImageLibraryAsync({ mediaTypes: 'images' })).assets?.[0];
  if (asset === undefined) return undefined;
  const context = ImageManipulator.manipulate(asset.uri);
  try {
    if (Math.max(asset.width, asset.height) > SIDE_PIXELS_MAX)
      context.resize({ [asset.width > asset.height ? 'width' : 'height']: SIDE_PIXELS_MAX });
    const image = await context.renderAsync();
    const {
      uri,
      base64 = '',
      width,
      height,
    } = await image.saveAsync({ format: SaveFormat.JPEG, compress: 0.8, base64: true });
    image.release();
    removeTemporaryFile(uri);
    const blob = decodeBlob({ base64, type: 'image/jpeg' });
    return {
      file: { blob, name: 'photo.jpg', width, height },
      uri: `data:image/jpeg;base64,${base64}`,
    };
  } finally {
    context.release();
    removeTemporaryFile(asset.uri);
  }
}

/** The picker and the encoder leave copies in the cache folder, which would outlast a sign-out. */
function removeTemporaryFile(uri: string): void {
  if (!uri.startsWith('file:')) return;
  try {
    if (uri.startsWith(Paths.cache.uri)) new File(uri).delete();
  } catch {
    // The system empties the cache folder when it needs space.
  }
}
