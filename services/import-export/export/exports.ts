/**
 * Streams zip exports of users' data, generating them on the fly. Nothing is written to disk, and only the entry names
 * are kept in memory.
 */
import { randomUUID } from 'node:crypto';
import { posix } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { ZipFile } from 'yazl';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { toParleyError, fieldError } from '../../../core/errors.ts';
import { encodeId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { getCodec } from '../../../proto/codec.ts';
import { ScheduledItemSchema } from '../../../proto/gen/parley/client/v1/schedule_pb.ts';
import type { MediaReader } from '../../media/media.ts';
import { FORMAT_VERSION } from '../formats/native-format.ts';
import { ExportFiles } from './export-files.ts';
import {
  exportConversation,
  formatLine,
  getTypeFields,
  referenceFile,
  type ExportedConversation,
  type ExportReferences,
} from './conversation-lines.ts';
import { findConversationOwner, findUserOwners, type OwnerSources } from './export-owners.ts';
import { exportHeldRows, isOnHold, listOtherHeldFiles } from './held-lines.ts';
import type { HeldScope } from '../../media/media-tables.ts';
import type { AccountExport } from './account-export.ts';
import { exportOwnMessages } from './own-messages.ts';
import { renderExportPage } from './export-html.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { ExportSlots, type SlotOwner } from './export-slots.ts';
import type { DownloadProgress } from './export-downloads.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

export interface ExportedUser {
  readonly userId: string;
  readonly username: string;
  readonly displayName: string;
  readonly title?: string;
  readonly timeZone?: string;
  readonly kind?: string;
  readonly isGone?: boolean;
}

export interface ExportSelection {
  readonly conversations: () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Limits the export to the data that this user can read. If undefined, everything is exported. */
  readonly reader?: Uint8Array;
  /** For a user's own export, returns the data that the server has about them. */
  readonly account?: () => Promise<AccountExport>;
  /** For an export of everything, yields the lines that belong to no conversation. */
  readonly items?: (named: ExportReferences) => AsyncIterable<string>;
  /** If true, deleted content that is on hold is also exported. */
  readonly held?: boolean;
  /** Adds the uploads of this user to a held export, if the user is on hold. '' selects every held user. */
  readonly heldUploader?: string;
  /** Called before each chunk is returned. If it rejects, the export is aborted. */
  readonly authorize?: () => Promise<void>;
  /** The admin API session that may read the export, or '' for the command line and tokens. Unset for a download link. */
  readonly operatorSessionId?: string;
  /** Called every few seconds while the export runs, and once when it ends. */
  readonly onProgress?: (progress: DownloadProgress) => void;
  readonly getUsers: (ids: readonly string[]) => Promise<readonly ExportedUser[]>;
}

interface ExportsOptions extends OwnerSources {
  readonly broker: BrokerClient;
  readonly files: MediaReader;
  /** Identifies this server. */
  readonly server: string;
  readonly log: Logger;
}

interface RunningExport {
  readonly wanted: ExportSelection;
  readonly chunks: AsyncIterator<Uint8Array>;
  readonly ending: AbortController;
  readonly attachments: ExportFiles;
  readonly reporting: NodeJS.Timeout;
  idle: NodeJS.Timeout;
  bytes: number;
}

const IDLE_MS = 60_000;
const REPORT_MS = 2000;
const CHUNK_BYTES: number = 256 * 1024;
const WRITE_LENGTH = 64 * 1024;
const USERS_AT_ONCE = 200;
const OWN_MESSAGES = 'other-own-messages.ndjson';

export class Exports {
  readonly #options: ExportsOptions;
  readonly #running = new Map<string, RunningExport>();
  readonly #slots = new ExportSlots(REAL_CLOCK);

  constructor(options: ExportsOptions) {
    this.#options = options;
  }

  /**
   * Starts an export and returns the ID to use when reading it. The export is aborted if it is not read for a minute.
   * Each user (`by`) can only run one export at a time, so starting a new one aborts the previous one. This limit does
   * not apply to operators.
   */
  start(wanted: ExportSelection, by?: SlotOwner): string {
    const displaced = this.#slots.findDisplaced(by);
    if (displaced !== undefined) this.end(displaced);
    const id = randomUUID();
    const ending = new AbortController();
    const zip = new ZipFile();
    const out = new PassThrough({ highWaterMark: CHUNK_BYTES });
    const fail = (thrown: unknown): void => {
      if (!ending.signal.aborted)
        this.#options.log.warn('an export was interrupted', {
          reason: toParleyError(thrown).reason,
        });
      out.destroy(toParleyError(thrown));
    };
    // Errors are reported to the reader. Without this handler, an error that occurs before there is a reader would
    // crash the process.
    out.on('error', () => undefined);
    zip.on('error', fail);
    zip.outputStream.pipe(out);
    ending.signal.addEventListener('abort', () => out.destroy());
    const attachments = new ExportFiles(this.#options.files);
    this.#writeZip(zip, wanted, attachments, ending.signal).catch(fail);
    const chunks = out[Symbol.asyncIterator]();
    this.#slots.take(id, by);
    const running: RunningExport = {
      wanted,
      chunks,
      ending,
      attachments,
      reporting: setInterval(() => reportProgress(running, 'sending'), REPORT_MS).unref(),
      idle: this.#startIdleTimer(id),
      bytes: 0,
    };
    this.#running.set(id, running);
    return id;
  }

  /** Throws OVERLOADED if `start` would. */
  requireSlot(by: SlotOwner | undefined): void {
    this.#slots.findDisplaced(by);
  }

  /** The audit log shows an export's ID to every admin, so the ID alone must not give access. */
  requireOperator(id: string, sessionId: string): void {
    if (this.#running.get(id)?.wanted.operatorSessionId !== sessionId) throw exportEndedError();
  }

  /** Returns an empty array at the end of the export. */
  async read(id: string): Promise<Uint8Array> {
    const running = this.#running.get(id);
    if (running === undefined) throw exportEndedError();
    clearTimeout(running.idle);
    this.#slots.recordRequest(id);
    try {
      const next = await running.chunks.next();
      if (next.done !== true) {
        await running.wanted.authorize?.();
        running.bytes += next.value.length;
        running.idle = this.#startIdleTimer(id);
        this.#slots.recordChunk(id, next.value.length);
        return next.value;
      }
    } catch (thrown) {
      this.end(id);
      throw toParleyError(thrown);
    }
    this.end(id, 'sent');
    return new Uint8Array(0);
  }

  /** The result grows while the export runs. */
  getOmittedFiles(id: string): ReadonlyMap<string, string> {
    return this.#running.get(id)?.attachments.omitted ?? new Map();
  }

  end(id: string, state: 'sent' | 'failed' = 'failed'): void {
    const running = this.#running.get(id);
    if (running === undefined) return;
    this.#running.delete(id);
    this.#slots.release(id);
    clearTimeout(running.idle);
    clearInterval(running.reporting);
    running.ending.abort();
    reportProgress(running, state);
  }

  stop(): void {
    for (const id of [...this.#running.keys()]) this.end(id);
  }

  #startIdleTimer(id: string): NodeJS.Timeout {
    return setTimeout(() => this.end(id), IDLE_MS).unref();
  }

  async #writeZip(
    zip: ZipFile,
    wanted: ExportSelection,
    attachments: ExportFiles,
    signal: AbortSignal,
  ): Promise<void> {
    const { broker, files, server } = this.#options;
    const add = (path: string, lines: AsyncIterable<string>): Promise<void> =>
      // Compression and batching would hold back the sparse output of OWN_MESSAGES.
      path === OWN_MESSAGES
        ? addEntry(zip, { path, compress: false }, lines, signal)
        : addEntry(zip, { path, compress: true }, joinLines(lines), signal);
    const head = { type: 'history', version: FORMAT_VERSION, server };
    zip.addBuffer(Buffer.from(formatLine(head)), 'history.jsonl');
    const { reader } = wanted;
    const account = await wanted.account?.();
    if (account !== undefined)
      zip.addBuffer(Buffer.from(`${JSON.stringify(account, null, 2)}\n`), 'account.json');
    const users = new Set<string>(account?.contacts.map(({ userId }) => userId));
    const pageConversations: ExportedConversation[] = [];
    const paths: ExportReferences['paths'] = new Map();
    const kept = new Set<string>();
    const heldScopes: HeldScope[] = [];
    const addFiles = async (named: ExportReferences, hasHold = false): Promise<void> => {
      for (const file of named.files) {
        const bytes = await attachments.open(file);
        if (bytes !== undefined) {
          kept.add(file.path);
          // Images and videos are already compressed.
          await addEntry(zip, { path: file.path, compress: false }, bytes, signal);
        } else if (wanted.held === true && (await attachments.recover(file, hasHold)))
          // This appends the file to the list. It goes to `held/`, so that an import does not bring it back.
          referenceFile({ ...file, name: posix.basename(file.path) }, named, true);
      }
    };
    const addUnlessEmpty = async (
      path: string,
      list: (named: ExportReferences) => AsyncGenerator<string>,
    ): Promise<void> => {
      const named: ExportReferences = { people: users, files: [], paths };
      const lines = list(named);
      const first = await lines.next();
      if (first.done === true) return;
      await add(path, prepend(first.value, lines));
      await addFiles(named);
    };
    for await (const raw of wanted.conversations()) {
      const named: ExportReferences = { people: users, files: [], paths };
      const name = encodeId('cnv', raw);
      if (await broker.isQuarantined(raw)) {
        const note =
          'This conversation is quarantined, so messages are missing. Export it again after its release.\n';
        zip.addBuffer(Buffer.from(note), `quarantined/${name}.txt`);
        if (reader !== undefined) continue;
      }
      const owner = await findConversationOwner(this.#options, raw);
      const hasHold = wanted.held === true && (await isOnHold(broker, raw));
      if (hasHold) heldScopes.push({ conversation: raw });
      if (owner !== 'deleted') {
        const conversation = { raw, reader, owner, hasHold };
        await add(`conversations/${name}.jsonl`, exportConversation(broker, conversation, named));
        await addFiles(named, hasHold);
        if (account !== undefined) pageConversations.push(conversation);
      }
      if (wanted.held !== true) continue;
      const held = { raw, withEdits: hasHold && owner !== 'deleted' };
      await addUnlessEmpty(`held/${name}.ndjson`, (erased) => exportHeldRows(broker, held, erased));
    }
    if (account !== undefined) {
      await addUnlessEmpty(OWN_MESSAGES, (named) =>
        exportOwnMessages(this.#options, account, named),
      );
      const named: ExportReferences = { people: users, files: [], paths };
      referenceAccountFiles(account, named);
      await addFiles(named);
    }
    if (wanted.items !== undefined) {
      const named: ExportReferences = { people: users, files: [], paths };
      await add('workspace.jsonl', wanted.items(named));
      await addFiles(named);
    }
    if (wanted.held === true && wanted.heldUploader !== undefined)
      heldScopes.push({ userId: wanted.heldUploader });
    // These files come last, because only a message has the key of an encrypted file.
    await addUnlessEmpty('held/other-files.txt', (named) =>
      listOtherHeldFiles(files, heldScopes, named),
    );
    const names = new Map<string, string>();
    await add('people.jsonl', exportUsers(this.#options, wanted, [...users], names));
    if (account !== undefined) {
      // Read the lines again, because they are not kept in memory.
      const lines = exportConversations(broker, pageConversations, paths);
      const getName = (id: string): string => names.get(id) ?? id;
      const hasFile = (path: string): boolean => kept.has(path);
      await add('index.html', renderExportPage({ account, lines, getName, hasFile }));
    }
    if (attachments.omitted.size > 0)
      zip.addBuffer(Buffer.from(attachments.formatOmitted()), 'omitted-files.txt');
    zip.end();
  }
}

function referenceAccountFiles(account: AccountExport, named: ExportReferences): void {
  const photo = account.uploads.find(({ mediaId }) => mediaId === account.user.pictureMediaId);
  if (photo !== undefined) referenceFile({ ...photo, key: new Uint8Array(0) }, named);
  for (const item of account.scheduled ?? [])
    for (const file of getCodec(ScheduledItemSchema).fromJson(item).message?.attachments ?? [])
      referenceFile(file, named);
}

function reportProgress(
  { wanted, bytes, attachments }: RunningExport,
  state: DownloadProgress['state'],
): void {
  wanted.onProgress?.({ state, bytes, omittedFiles: attachments.omitted.size });
}

function exportEndedError(): Error {
  return fieldError('exportId', 'this export has ended: start a new one');
}

async function* prepend(first: string, rest: AsyncIterable<string>): AsyncGenerator<string> {
  yield first;
  yield* rest;
}

async function* exportConversations(
  broker: ExportsOptions['broker'],
  conversations: readonly ExportedConversation[],
  paths: ExportReferences['paths'],
): AsyncGenerator<string> {
  for (const conversation of conversations)
    yield* exportConversation(broker, conversation, { people: new Set(), files: [], paths });
}

async function* exportUsers(
  sources: OwnerSources,
  { getUsers, reader }: ExportSelection,
  ids: readonly string[],
  names: Map<string, string>,
): AsyncGenerator<string> {
  for (const chunk of splitIntoChunks(ids, USERS_AT_ONCE)) {
    const owners = await findUserOwners(sources, chunk);
    for (const user of await getUsers(chunk)) {
      const { userId: id, username, displayName: name, kind, isGone } = user;
      names.set(id, name || username);
      // Mark these accounts so that an import does not create sign-in links for them. Webhooks never sign in, and
      // guests do not come back.
      const bot = kind === 'bot' || kind === 'service';
      const gone = isGone === true || kind === 'guest' || kind === 'deleted';
      const owner = owners.get(id);
      // An erased user's external ID can still be cached.
      const externalId = reader === undefined && kind !== 'deleted' ? owner?.reference : '';
      yield formatLine({
        ...getTypeFields('person', owner),
        id,
        externalId,
        username,
        name,
        title: user.title,
        timeZone: user.timeZone,
        bot,
        gone,
      });
    }
  }
}

/** Each write to the compressor is a round trip to the thread pool, which costs more than compressing a line. */
async function* joinLines(lines: AsyncIterable<string>): AsyncGenerator<string> {
  let joined = '';
  for await (const line of lines) {
    joined += line;
    if (joined.length < WRITE_LENGTH) continue;
    yield joined;
    joined = '';
  }
  if (joined !== '') yield joined;
}

async function addEntry(
  zip: ZipFile,
  { path, compress }: { readonly path: string; readonly compress: boolean },
  source: AsyncIterable<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const stream = Readable.from(source, { objectMode: false });
  zip.addReadStream(stream, path, { compress });
  try {
    await finished(stream, { signal });
  } finally {
    // Destroy the stream, because an aborted stream would otherwise keep its file open.
    stream.destroy();
  }
}
