/** The work of a job's process: the dry run, or the import itself. Both can be killed at any point and repeated. */
import { setTimeout as sleep } from 'node:timers/promises';
import { text, utf8 } from '../../../core/bytes.ts';
import { getErrorCode, ParleyError, toErrorMessage } from '../../../core/errors.ts';
import { truncate } from '../../../core/portable/text/text-cleanup.ts';
import { MIB } from '../../../core/units.ts';
import { createAdminCalls, type AdminCalls } from '../../../platform/service/admin-calls.ts';
import { EncryptedUploads } from '../../media/encrypted-uploads.ts';
import { openStore } from '../../media/open-store.ts';
import type { FileStore } from '../../media/ports.ts';
import { narrowAccess, previewAccess } from '../import/access/narrow-access.ts';
import { openArchiveSource, type Archive } from '../formats/archive.ts';
import { ITEM_KINDS, MISSING_MESSAGE_CHOICES } from '../contract.ts';
import { DryRunPort } from '../import/dry-run-port.ts';
import { fetchLimits, rejectOwnExport } from '../import/import-checks.ts';
import { ImportReport } from '../import/import-report.ts';
import { Importer, type ImporterOptions } from '../import/importer.ts';
import { LinkFetcher } from '../import/link-fetcher.ts';
import { readHistory } from '../import/read-history.ts';
import { applyAccountChoices } from './account-choices.ts';
import type { JobChoices, JobHost, JobOutcome, JobReview, JobWork } from './contract.ts';
import { readLargeFilesInTurn, sendImagesInTurn, writePartsDirectly } from './file-transfer.ts';
import { StoredArchive } from './stored-archive.ts';
import { setOutboundProxy } from '../../../platform/outbound/proxy.ts';

type Input = Pick<ImporterOptions, 'archive' | 'history' | 'source'>;

const HISTORY_FILE = /\.jsonl?$/i;
/** The console has its own controls for what these parentheses advise. */
const CLI_HINT = / \([^()]*(--[a-z]|"parley )[^()]*\)$/;
/** The readers do not follow the order of the zip. An import has less memory to spare. */
const CACHE_BYTES = { dryRun: 24 * MIB, import: 4 * MIB };
const PROGRESS_MS = 250;
const CANDIDATES_MAX = 5000;
const CHANNELS_AT_ONCE = 100;
const PEOPLE_AT_ONCE = 200;
const TEXT_MAX = 500;
/** The review's count for each rule by which an import stops for a choice. */
const CHOICE_FIELDS = new Map([
  ['unclear-access', 'unclearAccess'],
  ['missing-messages', 'missingMessages'],
]);

/** Lets the dry run count linked files as fetched. It contacts nobody, because the admin may yet turn fetching off. */
const ASSUME_ACCESS: ImporterOptions['fetchLinks'] = {
  download: async () => ({ kind: 'other', cause: 'the dry run downloads nothing' }),
  listEmoji: async () => undefined,
};

/** Never rejects. */
export async function runJob(host: JobHost): Promise<JobOutcome> {
  let review: JobReview | undefined;
  try {
    const work = await host.getWork();
    review = work.details.review;
    setOutboundProxy(work.proxy);
    const files = await openStore(work.store);
    const cacheBytes = CACHE_BYTES[work.details.choices === undefined ? 'dryRun' : 'import'];
    const uploads = new EncryptedUploads(files, Buffer.from(work.uploadSecret, 'base64'));
    const source = new StoredArchive(uploads, work.file, work.details.fileName, cacheBytes);
    return await Promise.race([new JobRun(host, work, files).run(source), source.failure]);
  } catch (thrown) {
    const field =
      thrown instanceof ParleyError && CHOICE_FIELDS.get(String(thrown.details['rule']));
    if (!field) return { error: describeFailure(thrown) };
    // The admin's choices, or a change since the dry run, can reveal new differences.
    return {
      error: shorten(thrown.message.replace(CLI_HINT, '')),
      review: review && { ...review, [field]: Number(thrown.details['count']) },
    };
  }
}

class JobRun {
  readonly #host: JobHost;
  readonly #work: JobWork;
  readonly #files: FileStore;
  readonly #admin: AdminCalls;

  constructor(host: JobHost, work: JobWork, files: FileStore) {
    this.#files = files;
    this.#host = host;
    this.#work = work;
    this.#admin = createAdminCalls((method, request) => host.callAdmin(method.name, request));
  }

  async run(stored: StoredArchive): Promise<JobOutcome> {
    const { choices } = this.#work.details;
    const report = new ImportReport();
    const archive = await openArchiveSource(stored, (what, where) => report.note(what, where));
    const historyBytes = sumSizes(archive, (path) => HISTORY_FILE.test(path));
    if (choices === undefined) {
      const bytes = sumSizes(archive, () => true);
      await this.#host.requireSpace(historyBytes, bytes - historyBytes);
      await archive.verify?.(this.#beginStep('verifying', bytes));
    } else await this.#host.requireSpace(historyBytes, 0);
    const counted = countReads(archive, this.#beginStep('reading', historyBytes));
    const { kind, history } = await readHistory(counted, undefined, report);
    if (history.people.size === 0 && history.conversations.size === 0) {
      const first = report.entries.find(({ expected }) => !expected) ?? report.entries[0];
      const cause = first === undefined ? '' : ` (${first.what}: ${first.places[0]})`;
      throw new ParleyError(
        'BAD_FIELD',
        `the export contains no people or conversations${cause}: create or download it again`,
      );
    }
    const input = { archive: readLargeFilesInTurn(archive), history, source: kind };
    const review = await (choices === undefined
      ? this.#check(input)
      : this.#import(input, choices));
    const counts = ITEM_KINDS.map((each) => {
      const { imported, skipped } = report.counts[each];
      return { kind: each, imported, skipped, ...report.changes[each] };
    });
    const notes = report.entries.map((entry) => ({
      ...entry,
      what: shorten(entry.what.replace(CLI_HINT, '')),
      places: entry.places.map(shorten),
    }));
    return { summary: { format: kind, counts, notes }, review };
  }

  async #check(input: Input): Promise<JobReview> {
    const { history, source } = input;
    await rejectOwnExport(this.#admin, history);
    const limits = await fetchLimits(this.#admin);
    history.historyMs = limits.historyMs;
    const unclearAccess = await this.#previewAccess(input);
    const server = { admin: this.#admin, existingUserIds: history.existingUserIds };
    await this.#runImporter({
      ...input,
      port: new DryRunPort(limits, server),
      fetchLinks: ASSUME_ACCESS,
    });
    const people = [...history.people.values()].filter(({ isBot, isGone }) => !isBot && !isGone);
    const members = people.filter(({ isGuest }) => isGuest !== true);
    const takenUsernames = await Importer.findUsernameConflicts(
      { port: this.#admin, source, enableGuests: true },
      people,
    );
    const taken = new Set(takenUsernames);
    const conversations = [...history.conversations.values()];
    const named = conversations
      .filter(({ isChannel, isArchived }) => isChannel === true && isArchived !== true)
      .map(({ key, name }) => ({ key, name }));
    const channels = [];
    for (let i = 0; i < named.length; i += CHANNELS_AT_ONCE)
      channels.push(
        ...(await this.#host.findChannelConflicts(source, named.slice(i, i + CHANNELS_AT_ONCE))),
      );
    return {
      people: members
        // The limit must not hide someone who already has an account.
        .sort((a, b) => Number(taken.has(b.username)) - Number(taken.has(a.username)))
        .slice(0, CANDIDATES_MAX)
        .map(({ key, username, displayName, email = '' }) => ({
          key,
          username: shorten(username),
          displayName: shorten(displayName),
          email: shorten(email),
        })),
      takenUsernames: [...takenUsernames],
      knownPeople: history.isSlack ? 0 : await this.#countKnown(input),
      unclearAccess,
      missingMessages: history.report.entries
        .filter(({ reason }) => reason === 'missing-messages')
        .reduce((sum, { count }) => sum + count, 0),
      channels,
      guests: people.length - members.length,
      groupsWithoutMembers: conversations.filter(
        (each) => each.kind === 'group' && each.members?.length === 0,
      ).length,
      linkedFiles: Object.values(history.report.linked).reduce((sum, { found }) => sum + found, 0),
    };
  }

  /** The admin has not made the choices yet, so this assumes that existing accounts are the same people. */
  async #previewAccess(input: Input): Promise<number> {
    const admin = this.#admin;
    const { entries } = await admin.listAudit({ act: 'admin.start-import-job' });
    const started = entries.filter(
      ({ by, outcome }) => by.startsWith('usr_') && outcome === 'done',
    );
    const operatorIds = [...new Set(started.map(({ by }) => by))];
    return previewAccess({ ...input, admin, operatorIds, isMerged: () => true, pause });
  }

  /** Only Slack's IDs are unique. In other formats, an ID from another server can name a different person. */
  async #countKnown({ history, source }: Input): Promise<number> {
    const keys = [...history.people.keys()];
    let count = 0;
    for (let i = 0; i < keys.length; i += PEOPLE_AT_ONCE) {
      const people = keys.slice(i, i + PEOPLE_AT_ONCE).map((key) => ({ key, gone: true }));
      count += (await this.#admin.importPeople({ source, people, existing: '' })).known ?? 0;
    }
    return count;
  }

  async #import(input: Input, choices: JobChoices): Promise<undefined> {
    const { details, store, slackUrl } = this.#work;
    const { takenUsernames = [], channels = [] } = details.review ?? {};
    const { enableGuests, addAuthors, unclearAccess, slackToken: token } = choices;
    const limits = await fetchLimits(this.#admin);
    input.history.historyMs = limits.historyMs;
    input.history.choose({
      missingMessages: MISSING_MESSAGE_CHOICES.find((each) => each === choices.missingMessages),
    });
    const server =
      'directory' in store ? writePartsDirectly(this.#admin, this.#files) : this.#admin;
    const port = applyAccountChoices(
      sendImagesInTurn(server),
      input.history,
      choices,
      takenUsernames,
    );
    const fetchLinks =
      choices.fetchLinks === true
        ? new LinkFetcher({
            token,
            slackUrl,
            fileBytesMax: limits.mediaFileBytesMax,
            requireSpace: (bytes) => this.#host.requireSpace(bytes, 0),
          })
        : undefined;
    const options = { ...input, port, enableGuests, addAuthors, fetchLinks };
    const prepare = async (): Promise<void> => {
      const { isMerged } = port;
      await narrowAccess({ ...options, admin: this.#admin, unclearAccess, isMerged, pause });
      // This call leaves a channel alone if someone has posted in it since the dry run.
      for (const { conversationId, empty } of choices.replaceEmptyChannels ? channels : [])
        if (empty) await port.endImport({ conversationId, archived: true, timeMs: Date.now() });
    };
    await this.#runImporter({ ...options, prepare });
    return undefined;
  }

  async #runImporter(
    options: Omit<ImporterOptions, 'existing' | 'pause' | 'onProgress'>,
  ): Promise<void> {
    const { count, countWithFiles } = options.history.spool;
    const hasFiles = options.port.isDryRun !== true && countWithFiles > 0;
    const addFiles = hasFiles ? this.#beginStep('files', countWithFiles) : undefined;
    let addMessages = hasFiles ? undefined : this.#beginStep('messages', count);
    const onProgress = (done: number): void =>
      (addMessages ??= this.#beginStep('messages', count))(done);
    const importer = new Importer({
      ...options,
      existing: 'new',
      pause,
      onProgress,
    });
    await importer.run(addFiles && (() => addFiles(1)));
  }

  /** Returns a function that adds to the step's progress. It uses no timer, because a dry run never yields to timers. */
  #beginStep(step: string, total: number): (count: number) => void {
    let done = 0;
    let dueMs = 0;
    const add = (count: number): void => {
      const wasIncomplete = done < total;
      done = Math.min(total, done + count);
      if (performance.now() < dueMs && !(wasIncomplete && done === total)) return;
      dueMs = performance.now() + PROGRESS_MS;
      this.#host.reportProgress({ step, done, total }).catch(() => undefined);
    };
    add(0);
    return add;
  }
}

function pause(ms: number): Promise<void> {
  return sleep(ms);
}

function sumSizes({ files }: Archive, isCounted: (path: string) => boolean): number {
  let sum = 0;
  for (const [path, bytes] of files) if (isCounted(path)) sum += bytes;
  return sum;
}

function countReads(archive: Archive, onRead: (bytes: number) => void): Archive {
  async function* count(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      onRead(chunk.length);
      yield chunk;
    }
  }
  return { ...archive, open: async (path) => count(await archive.open(path)) };
}

/** The round trip through UTF-8 replaces lone surrogates, which the API cannot encode. */
function shorten(given: string): string {
  return truncate(text(utf8(given)), TEXT_MAX);
}

function describeFailure(thrown: unknown): string {
  if (getErrorCode(thrown) === 'ENOSPC')
    return 'the server’s disk is full: free some space, then try again';
  const message = shorten(toErrorMessage(thrown));
  if (!(thrown instanceof ParleyError)) return message;
  if (thrown.details['rule'] === 'unknown-format')
    return 'this is not a Slack, Mattermost or Parley export: choose the zip file as you downloaded it, without unpacking it';
  if (thrown.details['rule'] === 'links') return message.replace(CLI_HINT, '');
  if (thrown.details['rule'] === 'damaged-zip')
    return `${message.replace(/\.$/, '')}. Download the export again`;
  if (thrown.reason === 'MEDIA_UNKNOWN')
    return 'the uploaded export is no longer in the file store: upload it again';
  return message;
}
