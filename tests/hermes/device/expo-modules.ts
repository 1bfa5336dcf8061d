/** Replaces the Kotlin side of Expo's modules. Their JavaScript is real, and so are files, SQLite and the network. */
import { call, callAsync, fromBase64, toBase64 } from './bridge.ts';
import { withInertMethods } from './native-modules.ts';

type Listener = (...args: unknown[]) => void;
type Row = Record<string, unknown>;
type Fetched = ReturnType<typeof call<'fetch'>>;

class EventEmitter {
  listeners: { name: string; listener: Listener }[] = [];
  addListener(name: string, listener: Listener) {
    this.listeners.push({ name, listener });
    return { remove: () => this.removeListener(name, listener) };
  }
  removeListener(name: string, listener: Listener) {
    this.listeners = this.listeners.filter((e) => e.name !== name || e.listener !== listener);
  }
}
class SharedObject extends EventEmitter {
  release() {}
}
/** A player, a recorder or another object that does nothing. */
class InertObject extends SharedObject {}
Object.setPrototypeOf(InertObject.prototype, withInertMethods(SharedObject.prototype));

const responses = new WeakMap<object, Fetched>();
class NativeResponse extends SharedObject {
  get status() {
    return responses.get(this)?.status;
  }
  get _rawHeaders() {
    return responses.get(this)?.headers;
  }
  startStreaming = async () => fromBase64(responses.get(this)?.body ?? '');
  cancelStreaming() {}
  async arrayBuffer() {
    return (await this.startStreaming()).buffer;
  }
  async text() {
    return new TextDecoder().decode(await this.startStreaming());
  }
}

function NativeRequest(response: object) {
  const start = async (url: string, init: RequestInit, body: Uint8Array | null) =>
    responses.set(response, await callAsync('fetch', url, init, body ? toBase64(body) : undefined));
  return { start, cancel() {} };
}

class FileSystemEntry extends SharedObject {
  readonly uri: string;
  constructor(uri: string) {
    super();
    this.uri = this instanceof FileSystemDirectory ? uri.replace(/\/?$/, '/') : uri;
  }
  get exists() {
    return call('useFile', this.uri, 'exists');
  }
  validatePath() {}
  create = (options?: object) => call('useFile', this.uri, 'create', options ?? {});
  delete = () => call('useFile', this.uri, 'delete');
}

class FileSystemDirectory extends FileSystemEntry {
  listAsRecords() {
    const entries = call('listFolder', this.uri);
    return entries.map((uri) => ({ uri, isDirectory: uri.endsWith('/') }));
  }
}

class FileSystemFile extends FileSystemEntry {
  get size() {
    return call('useFile', this.uri, 'size');
  }
  copy = ({ uri }: FileSystemFile) => callAsync('useFile', this.uri, 'copy', { uri });
  async canPreview() {
    return false;
  }
  open() {
    const { uri } = this;
    return {
      offset: 0,
      async readBytes(length: number) {
        const bytes = fromBase64(await callAsync('readFile', uri, this.offset, length));
        this.offset += bytes.length;
        return bytes;
      },
      async writeBytes(bytes: Uint8Array) {
        await callAsync('writeFile', uri, this.offset, toBase64(bytes));
        this.offset += bytes.length;
      },
      close() {},
    };
  }
}

class NativeDatabase {
  readonly path: string;
  constructor(path: string) {
    this.path = path;
  }
  initAsync = () => callAsync('executeSql', this.path, '');
  closeAsync = () => callAsync('closeDatabase', this.path);
  execAsync = (sql: string) => callAsync('executeSql', this.path, sql);
  prepareAsync = async (statement: NativeStatement, sql: string) => void (statement.sql = sql);
}

class NativeStatement {
  sql = '';
  rows: Row[] = [];
  async runAsync({ path }: NativeDatabase, values: Record<number, string>) {
    this.rows = await callAsync('querySql', path, this.sql, Object.values(values));
    return { firstRowValues: Object.values(this.rows[0] ?? {}) };
  }
  getColumnNamesAsync = async () => Object.keys(this.rows[0] ?? {});
  getAllAsync = async () => this.rows.slice(1).map((row) => Object.values(row));
  finalizeAsync = async () => undefined;
}

/** On Android, this module uses Java's cryptography, which Node's replaces here. */
const ExpoCryptoAES = {
  EncryptionKey: Object.assign(class {}, { import: async (key: Uint8Array) => toBase64(key) }),
  SealedData: Object.assign(class {}, {
    fromParts: (nonce: Uint8Array, data: Uint8Array) => [toBase64(nonce), toBase64(data)],
  }),
  async encryptAsync(data: Uint8Array, key: string, options: object) {
    const result = await callAsync('useAes', 'encrypt', key, options, toBase64(data));
    return { ciphertext: async () => fromBase64(result) };
  },
  decryptAsync: async ([nonce, data]: [string, string], key: string, options: object) =>
    fromBase64(await callAsync('useAes', 'decrypt', key, { ...options, nonce }, data)),
};

const grant = async () => ({ status: 'granted', granted: true, canAskAgain: true });
const deny = async () => ({ status: 'denied', granted: false, canAskAgain: false });
const cancel = async () => ({ canceled: true, assets: null });
const folders = call('getFolders');

const MODULES: Record<string, object> = {
  ExpoAudio: {
    AudioPlayer: InertObject,
    AudioPlaylist: InertObject,
    AudioRecorder: InertObject,
    requestRecordingPermissionsAsync: deny,
  },
  ExpoCamera: { getCameraPermissionsAsync: grant, requestCameraPermissionsAsync: grant },
  ExpoCrypto: {
    getRandomValues: (bytes: Uint8Array) => bytes.set(fromBase64(call('random', bytes.length))),
    digestAsync: async (_name: string, bytes: Uint8Array) =>
      fromBase64(await callAsync('hash', toBase64(bytes))).buffer,
  },
  ExpoCryptoAES,
  ExpoDocumentPicker: { getDocumentAsync: () => callAsync('pickDocuments') },
  ExpoFetchModule: { NativeRequest, NativeResponse },
  ExponentConstants: { manifest: null },
  ExponentImagePicker: { launchImageLibraryAsync: cancel, requestCameraPermissionsAsync: deny },
  ExpoNotificationPermissionsModule: { getPermissionsAsync: deny, requestPermissionsAsync: deny },
  ExpoNotificationPresenter: { getPresentedNotificationsAsync: async () => [] },
  ExpoSecureStore: {
    getValueWithKeyAsync: (key: string) => callAsync('getSecret', key),
    setValueWithKeyAsync: (value: string, key: string) => callAsync('setSecret', key, value),
    deleteValueWithKeyAsync: (key: string) => callAsync('setSecret', key, null),
  },
  ExpoSharing: { shareAsync: (uri: string) => callAsync('shareFile', uri) },
  ExpoSQLite: { NativeDatabase, NativeStatement, defaultDatabaseDirectory: folders.databases },
  ExpoVideo: { VideoPlayer: InertObject, VideoThumbnail: InertObject },
  FileSystem: {
    FileSystemDirectory,
    FileSystemFile,
    cacheDirectory: folders.cache,
    documentDirectory: folders.documents,
    availableDiskSpace: 2 ** 40,
  },
};

export const expo: object = {
  EventEmitter,
  NativeModule: EventEmitter,
  SharedObject,
  SharedRef: SharedObject,
  uuidv4: () => call('random', 16),
  getViewConfig: () => ({ validAttributes: {}, directEventTypes: {} }),
  modules: new Proxy(MODULES, {
    get: (modules, name: string) =>
      name === 'ExpoGo' ? null : withInertMethods(Object.assign(new EventEmitter(), modules[name])),
  }),
};
