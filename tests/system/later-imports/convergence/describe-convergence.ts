/** Imports a trial and a final export in every format, and checks the result against an import of only the final one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import {
  HISTORY_KINDS,
  type HistoryKind,
} from '../../../../services/import-export/import/read-history.ts';
import type { Version } from '../../../upgrade/versions.ts';
import type { Json } from '../../../harness/users/rest-user.ts';
import { serveLink } from './export-files.ts';
import { createExportPair, EXPIRING, RETENTION_MS, type ExportPair } from './export-pair.ts';
import { ImportTarget, type Summary } from './import-target.ts';
import { findViolations } from './oracle.ts';
import { listPosts, type Source } from './source.ts';
import { computeDigest, NOTHING, takeSnapshot, type Snapshot } from './stored-content.ts';
import { actAsUsers } from './user-activity.ts';

export interface Scenario {
  readonly seed: number;
  /** Applies to the expiring chats, or to the whole server. */
  readonly retention?: 'conversation' | 'server';
  readonly hasActivity?: boolean;
  /** A day passes and the server restarts, so that it has forgotten the IDs of the trial. Retention needs this too. */
  readonly hasRestart?: boolean;
  /** Returns the release that imports the trial. */
  readonly getRelease?: () => Promise<Version>;
  /** The trial is followed at once by an import of the final export, which a release leaves incomplete. */
  readonly hasEarlierFinal?: boolean;
  /** Each pattern must match exactly one violation, so the test also fails once its gap is closed. */
  readonly knownGaps?: Partial<ByFormat<readonly RegExp[]>>;
  /** Limits the exports to these chats. */
  readonly chats?: RegExp;
}

type ByFormat<T> = Record<HistoryKind, T>;

async function mapFormats<T>(work: (format: HistoryKind) => T | Promise<T>): Promise<ByFormat<T>> {
  return {
    slack: await work('slack'),
    mattermost: await work('mattermost'),
    parley: await work('parley'),
  };
}

function assertNone(violations: readonly string[]): void {
  if (violations.length > 0)
    assert.fail(`${violations.length} violations:\n${violations.join('\n')}`);
}

export function describeConvergence(title: string, scenario: Scenario): void {
  describe(`${title} (seed ${scenario.seed})`, () => {
    let run: ConvergenceRun;
    let result: Awaited<ReturnType<ConvergenceRun['run']>>;
    before(async () => {
      run = new ConvergenceRun(scenario);
      result = await run.run();
    });
    after(() => run.stop());

    for (const format of HISTORY_KINDS) {
      const check = (
        states: Record<'trial' | 'before' | 'after', Snapshot | undefined>,
        summary: Summary,
      ): void => {
        const { final, labels } = result.pairs[format];
        const posts = final.chats.flatMap((chat) => (chat.isAbsent ? [] : listPosts(format, chat)));
        assert.equal(summary.counts.messages.read, posts.length);
        const violations = findViolations({
          ...{ summary, labels, reference: result.reference.getContent(format) },
          trial: states.trial?.getContent(format) ?? NOTHING,
          before: states.before?.getContent(format) ?? NOTHING,
          after: states.after?.getContent(format) ?? NOTHING,
          tombstones:
            format === 'parley' ? posts.filter(({ isTombstone }) => isTombstone).length : 0,
          isUnrecorded: states.trial !== undefined && scenario.getRelease !== undefined,
          getExpiryMs: (chat) => (states.trial === undefined ? 0 : run.getExpiryMs(chat)),
        });
        const gaps = (states.trial && scenario.knownGaps?.[format]) ?? [];
        assertNone(violations.filter((violation) => !gaps.some((gap) => gap.test(violation))));
        for (const gap of gaps)
          assert.equal(
            violations.filter((violation) => gap.test(violation)).length,
            1,
            `known gap ${String(gap)}`,
          );
      };

      it(`stores every message of the final export alone, and counts what it stored (${format})`, () => {
        const summary = result.referenceSummaries[format];
        check({ trial: undefined, before: undefined, after: result.reference }, summary);
        assert.equal(summary.counts.messages.skipped, 0, JSON.stringify(summary.leftOut));
      });

      it(`gives the same content after both exports, except for what the report names (${format})`, () =>
        check(result, result.summaries[format]));

      it(`lets a member download every file (${format})`, async () => {
        const files = [...result.after.getContent(format).chats.values()]
          .flatMap(({ messages }) => [...messages.values()].flatMap((message) => message.files))
          .filter(({ digest }) => digest !== undefined);
        assert.notEqual(files.length, 0);
        for (const { mediaId, name, digest } of files)
          assert.equal(
            computeDigest(await run.subject.download(`${format}-ann`, mediaId)),
            digest,
            name,
          );
      });

      it(`predicts the report in a dry run (${format})`, () => {
        const describeReport = ({ counts, changes, leftOut, complete }: Summary) => ({
          ...{ counts, changes, complete },
          leftOut: leftOut
            .map(({ count, what, expected }) => `${what}: ${count} ${expected}`)
            .sort(),
        });
        assert.deepEqual(
          describeReport(result.dryRuns[format]),
          describeReport(result.summaries[format]),
        );
      });

      it(`reports no change when the final import is repeated (${format})`, () => {
        const { counts, changes } = result.repeats[format];
        assert.deepEqual(counts, result.summaries[format].counts);
        for (const [kind, { imported }] of Object.entries(counts))
          assert.deepEqual(
            changes?.[kind as keyof typeof counts],
            { added: 0, unchanged: imported, updated: 0, removed: 0 },
            kind,
          );
      });
    }

    it('uploads no file in a dry run or a repeat', () => assertNone(run.uploads));
    it('writes nothing in a dry run', () => assertNone(result.dryRunWrites));
    it('writes nothing when the final import is repeated', () => assertNone(result.repeatWrites));
  });
}

class ConvergenceRun {
  readonly subject: ImportTarget = new ImportTarget();
  /** The dry runs and repeats that stored a file. */
  readonly uploads: string[] = [];
  readonly #reference = new ImportTarget();
  readonly #scenario: Scenario;
  /** Times are whole minutes before the start, so that they never end in `SHARED_MS`. */
  readonly #startMs = Math.floor(Date.now() / 60_000) * 60_000;
  readonly #slack = createServer((request, response) => {
    const bytes = serveLink(request.url ?? '');
    response.writeHead(bytes === undefined ? 404 : 200).end(bytes);
  });

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  getExpiryMs(chat: string): number {
    const { retention } = this.#scenario;
    const expires =
      retention === 'server' || (retention === 'conversation' && chat.startsWith(EXPIRING));
    return expires ? this.#startMs - RETENTION_MS : 0;
  }

  async run() {
    const { subject } = this;
    const { retention, hasActivity, hasRestart, getRelease } = this.#scenario;
    await once(this.#slack.listen(0, '127.0.0.1'), 'listening');
    const pairs = await mapFormats((format) => this.#createPair(format));
    await subject.start(await getRelease?.());
    // A release does not fetch files unless it is told to.
    const trialFlags = getRelease === undefined ? ['--no-fetch-files'] : [];
    await mapFormats((format) => this.#prepareImport(subject, pairs[format].trial)(...trialFlags));
    if (this.#scenario.hasEarlierFinal)
      await mapFormats((format) => this.#prepareImport(subject, pairs[format].final)());
    const trial = await takeSnapshot(subject);
    if (hasActivity)
      await mapFormats((format) =>
        actAsUsers(subject, pairs[format].trial, trial.getContent(format)),
      );
    if (retention !== undefined) await this.#setRetention(trial);
    if (hasRestart || retention !== undefined) await subject.passTime();
    // The reference is imported while the other server waits for its next retention check.
    const { reference, referenceSummaries } = await this.#importReference(pairs);
    if (retention !== undefined) await this.#waitForRetention(trial);
    if (hasRestart) await subject.start();
    // The checks below sign in as Ann, and her first sign-in changes her account.
    await mapFormats((format) => subject.call(`${format}-ann`, 'GET', 'users/me'));
    const prior = await takeSnapshot(subject);
    const imports = await mapFormats((format) => this.#prepareImport(subject, pairs[format].final));
    // Once retention has deleted the notices that added the members, only the operator can decide to remove them.
    const flags = [
      ...['--missing-messages', 'keep'],
      ...(retention === 'server' ? ['--unclear-access', 'remove'] : []),
    ];
    const positions = await this.#readPositions(prior);
    const dryRuns = await mapFormats((format) =>
      this.#runWithoutUploads(format, () => imports[format](...flags, '--dry-run')),
    );
    const dryRunWrites = listChanges(positions, await this.#readPositions(prior));
    const summaries = await mapFormats((format) => imports[format](...flags));
    if (hasRestart) await subject.passTime();
    const final = await takeSnapshot(subject);
    const written = [...(await this.#readPositions(final)), ...final.lines];
    const repeats = await mapFormats((format) =>
      this.#runWithoutUploads(format, () => imports[format](...flags)),
    );
    const rewritten = [
      ...(await this.#readPositions(final)),
      ...(await takeSnapshot(subject)).lines,
    ];
    return {
      ...{ pairs, trial, before: prior, after: final, reference, referenceSummaries },
      ...{ dryRuns, dryRunWrites, summaries, repeats },
      repeatWrites: listChanges(written, rewritten),
    };
  }

  async stop(): Promise<void> {
    this.#slack.close();
    await Promise.all([this.subject.remove(), this.#reference.remove()]);
  }

  #createPair(format: HistoryKind): ExportPair {
    const { seed, chats = /^/ } = this.#scenario;
    const { trial, final, labels } = createExportPair(
      format,
      seed * 3 + HISTORY_KINDS.indexOf(format),
      this.#startMs,
    );
    const limit = (source: Source): Source => ({
      ...source,
      chats: source.chats.filter(({ id }) => chats.test(id)),
    });
    return { trial: limit(trial), final: limit(final), labels };
  }

  #prepareImport(target: ImportTarget, source: Source): (...flags: string[]) => Promise<Summary> {
    return target.prepareImport(
      source,
      `http://127.0.0.1:${(this.#slack.address() as AddressInfo).port}`,
    );
  }

  async #importReference(pairs: ByFormat<ExportPair>) {
    const target = this.#reference;
    await target.start();
    const referenceSummaries = await mapFormats((format) =>
      this.#prepareImport(target, pairs[format].final)(),
    );
    const reference = await takeSnapshot(target);
    await target.remove();
    return { reference, referenceSummaries };
  }

  #listExpiring(snapshot: Snapshot) {
    return HISTORY_KINDS.flatMap((format) =>
      [...snapshot.getContent(format).chats]
        .filter(([id]) => id.startsWith(EXPIRING))
        .map(([, chat]) => ({ format, ...chat })),
    );
  }

  #setRetention(trial: Snapshot): Promise<void> {
    return this.subject.callAdmin(async (admin) => {
      if (this.#scenario.retention === 'server')
        await admin.setSettings({ set: [`PARLEY_HISTORY_MS=${RETENTION_MS}`] });
      else
        for (const { conversationId } of this.#listExpiring(trial))
          await admin.keepMessages({ conversationId, keepMs: RETENTION_MS });
    });
  }

  async #waitForRetention(trial: Snapshot): Promise<void> {
    const expiryMs = this.getExpiryMs(EXPIRING);
    for (const { format, conversationId, messages } of this.#listExpiring(trial)) {
      assert.ok([...messages.values()].some(({ timeMs }) => timeMs < expiryMs));
      const isTrimmed = async (): Promise<boolean> => {
        const get = (path: string): ReturnType<ImportTarget['call']> =>
          this.subject.call(`${format}-ann`, 'GET', `conversations/${conversationId}/${path}`);
        // A new server hides these messages before it deletes them, so the newest row must record a deletion.
        const { head, cursor } = await get('rows?limit=1');
        const { epoch } = cursor as { epoch: number };
        const { rows } = await get(
          `rows?cursor.epoch=${epoch}&cursor.sequence=${Number(head) - 1}`,
        );
        if (!JSON.stringify(rows).includes('"trim"')) return false;
        const page = await get('messages?limit=200');
        const kept = page['messages'] as { timeMs: number; content?: { message?: object } }[];
        return !kept.some(
          ({ timeMs, content }) => timeMs < expiryMs && content?.message !== undefined,
        );
      };
      await waitFor(isTrimmed, 'retention to delete the expired messages', { timeoutMs: 120_000 });
    }
  }

  /** The storage in use can still shrink, because the server removes the files of deleted messages in the background. */
  async #runWithoutUploads(format: HistoryKind, run: () => Promise<Summary>): Promise<Summary> {
    const readBytes = async (): Promise<number> =>
      (await this.subject.callAdmin((admin) => admin.getQuota({ user: `${format}-bob` })))
        .usedBytes;
    const usedBytes = await readBytes();
    const summary = await run();
    if ((await readBytes()) > usedBytes) this.uploads.push(`${format}: files were uploaded`);
    return summary;
  }

  /** Returns the length of each log and the version of each profile. */
  async #readPositions(snapshot: Snapshot): Promise<string[]> {
    const positions: string[] = [];
    for (const format of HISTORY_KINDS) {
      const { chats, people } = snapshot.getContent(format);
      const get = (path: string) => this.subject.call(`${format}-ann`, 'GET', path);
      for (const [id, { conversationId }] of chats)
        positions.push(`${format} ${id}: head ${await readLastWrite(get, conversationId)}`);
      const { users } = await get(`users?${[...people.keys()].map((id) => `ids=${id}`).join('&')}`);
      for (const { username, etag } of users as Record<string, string>[])
        positions.push(`${username}: version ${etag}`);
    }
    return positions;
  }
}

/** Ignores the rows that retention appends, because it runs in the background. */
async function readLastWrite(
  get: (path: string) => Promise<Json>,
  conversationId: string,
): Promise<number> {
  const path = `conversations/${conversationId}`;
  const { epoch } = await get(path);
  const { head, first = 1 } = await get(`${path}/messages?limit=1`);
  let last = Number(head);
  assert.ok(last > 0, conversationId);
  for (; last >= Number(first); last--) {
    const cursor = `cursor.epoch=${String(epoch)}&cursor.sequence=${last - 1}`;
    const [row] = (await get(`${path}/rows?${cursor}&limit=1`))['rows'] as { body?: Json }[];
    if (row?.body?.['trim'] === undefined) break;
  }
  return last;
}

function listChanges(old: readonly string[], now: readonly string[]): string[] {
  const subtract = (all: readonly string[], others: ReadonlySet<string>, sign: string): string[] =>
    all.filter((line) => !others.has(line)).map((line) => `${sign} ${line.slice(0, 300)}`);
  return [...subtract(old, new Set(now), '-'), ...subtract(now, new Set(old), '+')];
}
