/** Lets the user choose a photo, and re-encodes it as JPEG, which also removes its location and other metadata. */
import type { OutgoingFile } from '@parley/sdk';
import type { NativeFiles } from '@parley/sdk/react-native';
import { File, Paths } from 'expo-file-system';
import { ImageManipulator, type ImageResult, SaveFormat } from 'expo-image-manipulator';
import { type ImagePickerAsset, launchImageLibraryAsync } from 'expo-image-picker';

export interface PickedPhoto {
  readonly file: OutgoingFile;
  /** The thumbnail, as a `data:` URI. */
  readonly uri: string;
}

const SIDE_PIXELS_MAX = 1600;
const THUMBNAIL_PIXELS_MAX = 480;

/** Resolves to undefined if the user cancels. */
export async function pickPhoto(files: NativeFiles): Promise<PickedPhoto | undefined> {
  const asset = (await launchImageLibraryAsync({ mediaTypes: 'images' })).assets?.[0];
  if (asset === undefined) return undefined;
  let photo: ImageResult | undefined;
  let thumbnail: ImageResult | undefined;
  try {
    photo = await encode(asset, SIDE_PIXELS_MAX, { compress: 0.8 });
    thumbnail = await encode(photo, THUMBNAIL_PIXELS_MAX, { compress: 0.6, base64: true });
    const { uri, width, height } = photo;
    const details = { name: 'photo.jpg', mimeType: 'image/jpeg', width, height, thumbnail };
    const file = await files.attach({ uri, ...details });
    return { file, uri: `data:image/jpeg;base64,${thumbnail.base64 ?? ''}` };
  } finally {
    for (const image of [asset, photo, thumbnail]) removeTemporaryFile(image?.uri ?? '');
  }
}

async function encode(
  { uri, width, height }: Pick<ImagePickerAsset, 'uri' | 'width' | 'height'>,
  pixelsMax: number,
  options: { compress: number; base64?: boolean },
): Promise<ImageResult> {
  const context = ImageManipulator.manipulate(uri);
  try {
    if (Math.max(width, height) > pixelsMax)
      context.resize({ [width > height ? 'width' : 'height']: pixelsMax });
    const image = await context.renderAsync();
    return await image
      .saveAsync({ format: SaveFormat.JPEG, ...options })
      .finally(() => image.release());
  } finally {
    context.release();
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
