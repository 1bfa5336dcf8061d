/** Converts files that are waiting to be uploaded to JSON. The caller supplies the fields that replace each blob. */
import type { StoredFile } from '../media/file-store.ts';
import type { OutgoingFile } from '../media/media-interface.ts';

type Fields = Readonly<Record<string, unknown>>;

export async function encodeFiles(
  files: readonly OutgoingFile[],
  encode: (blob: Blob) => Promise<object>,
): Promise<string> {
  const toRecord = async ({ blob, key, thumbnail, ...rest }: Fields): Promise<object> => ({
    ...rest,
    ...(await encode(blob as Blob)),
    key: key && [...(key as Uint8Array)],
    thumbnail: thumbnail && (await toRecord(thumbnail as Fields)),
  });
  return JSON.stringify(await Promise.all(files.map((file) => toRecord({ ...file }))));
}

export function decodeFiles<T>(text: string, decode: (fields: T) => object): StoredFile[] {
  const toFile = (record: Fields): object => {
    const { base64: _1, path: _2, size: _3, type: _4, key, thumbnail, ...rest } = record;
    return {
      ...rest,
      blob: decode(record as T),
      ...(key === undefined ? {} : { key: Uint8Array.from(key as number[]) }),
      ...(thumbnail === undefined ? {} : { thumbnail: toFile(thumbnail as Fields) }),
    };
  };
  return (JSON.parse(text) as Fields[]).map(toFile) as StoredFile[];
}
