/** The files of one session's drafts. */
import type { Client } from '../client-interface.ts';
import type { OutgoingFile } from '../media/media-interface.ts';
import { ClientError } from '../protocol/errors.ts';
import { Cell } from '../store.ts';
import type { DraftFile, DraftFiles, LocalFile, NativeFiles } from './files-interface.ts';

export interface DraftRecord extends OutgoingFile {
  readonly draftKey: string;
}

export interface DraftStorage extends Pick<NativeFiles, 'attach'> {
  /** Deletes a result of `attach` that has not been saved or sent. */
  discard(file: OutgoingFile): void;
  /** Returns the URI of an attached file. */
  locate(blob: Blob): Promise<string>;
  loadDrafts(): Promise<readonly DraftRecord[]>;
  /** Deletes the files that neither `records` nor a pending message uses. */
  saveDrafts(records: readonly DraftRecord[]): Promise<void>;
}

export class SavedDraftFiles implements DraftFiles {
  readonly #storage: DraftStorage;
  readonly #files = new Cell<readonly DraftFile[]>([]);
  #isStopped = false;

  constructor(storage: DraftStorage) {
    this.#storage = storage;
  }

  async start(client: Pick<Client, 'on'>): Promise<void> {
    // Damaged storage must not keep the user from reading messages.
    const records = await this.#storage.loadDrafts().catch(() => []);
    this.#files.set(await Promise.all(records.map((record) => this.#toDraftFile(record))));
    client.on('wiped', ({ scope }) => scope === 'all' && this.#files.set([]));
    client.on('deleted', ({ conversationId }) => {
      const files = this.get().filter(({ draftKey }) => draftKey.split('/')[0] === conversationId);
      this.remove(files).catch(() => undefined);
    });
  }

  /** Prevents further writes, because the storage may pass to another user. */
  stop(): void {
    this.#isStopped = true;
  }

  get(): readonly DraftFile[] {
    return this.#files.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#files.subscribe(fn);
  }

  async add(draftKey: string, file: LocalFile): Promise<void> {
    const added = await this.#toDraftFile({ ...(await this.#storage.attach(file)), draftKey });
    try {
      await this.#save([...this.get(), added]);
    } catch (error) {
      this.#files.set(this.get().filter((each) => each !== added));
      this.#storage.discard(added.file);
      throw error;
    }
  }

  async remove(files: readonly DraftFile[]): Promise<void> {
    if (files.length > 0) await this.#save(this.get().filter((each) => !files.includes(each)));
  }

  async #save(files: readonly DraftFile[]): Promise<void> {
    if (this.#isStopped) throw new ClientError('CANCELED', 'the session has stopped');
    this.#files.set(files);
    await this.#storage.saveDrafts(files.map(({ file, draftKey }) => ({ ...file, draftKey })));
  }

  async #toDraftFile({ draftKey, ...file }: DraftRecord): Promise<DraftFile> {
    const thumbnailUri = file.thumbnail && (await this.#storage.locate(file.thumbnail.blob));
    return { draftKey, file, uri: await this.#storage.locate(file.blob), thumbnailUri };
  }
}
