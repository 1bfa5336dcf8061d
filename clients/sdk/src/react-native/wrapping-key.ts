/** The key in secure storage that encrypts one user's end-to-end keys in SQLite. */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import { ClientError } from '../protocol/errors.ts';
import type { NativeModules } from './native-modules.ts';
import { createSecureItem, type SecureItem } from './secure-item.ts';

const KEY_BYTES = 32;

export class WrappingKey {
  readonly #item: SecureItem<string>;
  #loading: Promise<CryptoKey> | undefined;

  /** `name` is a valid key for secure storage. */
  constructor(modules: NativeModules, name: string) {
    this.#item = createSecureItem(modules, `parley.keys.${name}`);
  }

  /**
   * Replaces a missing key, as after a restored backup, which leaves the device without its end-to-end keys. Rejects if
   * secure storage fails, because the key may then still exist.
   */
  load(): Promise<CryptoKey> {
    return (this.#loading ??= this.#load().catch((cause: unknown) => {
      this.#loading = undefined;
      throw new ClientError(
        'BACKEND_UNAVAILABLE',
        'secure storage is unavailable: unlock the device and try again, or sign out if the error persists',
        { metadata: { cause: 'secure_storage' }, cause },
      );
    }));
  }

  async delete(): Promise<void> {
    await this.#loading?.catch(() => undefined);
    this.#loading = undefined;
    await this.#item.save(undefined);
  }

  async #load(): Promise<CryptoKey> {
    let text = await this.#item.load();
    if (text === undefined) {
      text = toBase64(crypto.getRandomValues(new Uint8Array(KEY_BYTES)));
      await this.#item.save(text);
    }
    return crypto.subtle.importKey('raw', fromBase64(text), 'AES-GCM', false, [
      'encrypt',
      'decrypt',
    ]);
  }
}
