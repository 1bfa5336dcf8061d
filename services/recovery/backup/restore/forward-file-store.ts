/** Wraps a file store, whose methods a spread would lose. */
import type { FileStore } from '../../../media/ports.ts';

export function forwardFileStore(store: FileStore, overrides: Partial<FileStore>): FileStore {
  return {
    pieces: store.pieces,
    begin: (key) => store.begin(key),
    put: (file, part, bytes) => store.put(file, part, bytes),
    finish: (file, parts) => store.finish(file, parts),
    remove: (file) => store.remove(file),
    createPartLink: (file, part, expiresMs) => store.createPartLink(file, part, expiresMs),
    verifiesHashes: (file) => store.verifiesHashes(file),
    limitLinkExpiry: (wantedMs) => store.limitLinkExpiry(wantedMs),
    listParts: (file) => store.listParts(file),
    createLink: (file, shown) => store.createLink(file, shown),
    setLinksEnabled: (file, isEnabled) => store.setLinksEnabled(file, isEnabled),
    read: (file, range) => store.read(file, range),
    has: (file) => store.has(file),
    readMarker: () => store.readMarker(),
    writeMarker: (text) => store.writeMarker(text),
    ...overrides,
  };
}
