/** The convergence tests prove nothing about a field that is the same in both exports. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import type {
  SourceConversation,
  SourceFile,
  SourceMessage,
  SourceUser,
} from '../../../../services/import-export/contract.ts';
import { ImportReport } from '../../../../services/import-export/import/import-report.ts';
import {
  HISTORY_KINDS,
  readHistory,
} from '../../../../services/import-export/import/read-history.ts';
import { createMemoryArchive } from '../../../../services/import-export/testing/memory-archive.ts';
import { writeExport } from './export-files.ts';
import { createExportPair } from './export-pair.ts';
import type { Source } from './source.ts';

/** The formats in which a field must differ for some item, or in parentheses the reason why it cannot. */
type Coverage<T> = Record<keyof T, string>;

const ALL = HISTORY_KINDS.join(' ');
const KEY = '(identifies the item)';

const USERS: Coverage<SourceUser> = {
  ...{ key: KEY, username: 'slack parley', displayName: ALL, title: ALL, timeZone: 'slack parley' },
  ...{
    isGone: ALL,
    isGuest: 'slack mattermost',
    email: 'slack mattermost',
    photo: 'slack mattermost',
  },
  isBot: '(no source turns a person into a bot)',
  ...{ isUndescribed: '(derived)', isDistinct: '(derived)', isOperator: '(derived)' },
};
const CONVERSATIONS: Coverage<SourceConversation> = {
  ...{ key: KEY, kind: KEY, isGroupDm: KEY, remindersOf: KEY },
  ...{ name: ALL, description: ALL, topic: ALL, members: ALL, isChannel: ALL, isArchived: ALL },
  ...{ creator: 'slack parley', timeMs: 'slack parley', isClosed: 'parley', settings: 'parley' },
  ...{
    isDefault: 'parley',
    addsDefault: 'parley',
    restrictions: 'parley',
    messageTimerMs: 'parley',
  },
  ...{ membersCanPin: 'parley', membersCanSetTopic: 'parley' },
};
const MESSAGES: Coverage<SourceMessage> = {
  ...{ id: 'mattermost', timeUs: 'parley', rootTimeUs: KEY, where: '(derived)' },
  ...{
    sender: ALL,
    senderName: ALL,
    text: ALL,
    files: ALL,
    editTimeMs: ALL,
    isPinned: ALL,
    reactions: ALL,
  },
  ...{
    replyTo: 'mattermost parley',
    thread: 'slack parley',
    isDeleted: 'parley',
    isTombstone: 'slack',
    expireAfterMs: 'parley',
  },
  ...{
    custom: 'parley',
    fallback: 'parley',
    poll: 'parley',
    card: 'parley',
    forwardedFrom: 'parley',
  },
  ...{ followers: 'parley', unfollowers: 'parley' },
};
const FILES: Coverage<SourceFile> = {
  ...{ path: ALL, name: ALL, link: '(only the final import fetches links)', mimeType: 'parley' },
  ...{ width: 'parley', height: 'parley', durationMs: 'parley', preview: 'parley' },
  ...{ waveform: 'parley', thumbnail: 'parley', unavailable: 'slack' },
  isDeleted: '(import/merge/missing-messages.full.test.ts deletes a file)',
};

/** Returns what the format's reader understands, with a key for each item that is the same in both exports. */
async function read(source: Source) {
  const archive = createMemoryArchive(writeExport(source, 'http://127.0.0.1'));
  const { history } = await readHistory(archive, source.format, new ImportReport());
  const messages = new Map<string, SourceMessage>();
  for (const key of history.spool.conversations)
    for (const message of history.spool.messages(key))
      messages.set(`${key} ${source.format === 'parley' ? message.id : message.timeUs}`, message);
  history.spool.close();
  const files = new Map(
    [...messages].flatMap(
      ([
        key,
        {
          files: [first],
        },
      ]) => (first ? [[key, first] as const] : []),
    ),
  );
  const { people, conversations, customEmoji, userGroups, items } = history;
  return { people, conversations, messages, files, customEmoji, userGroups, items };
}

function listUnvaried<T>(
  format: string,
  coverage: Coverage<T>,
  trial: ReadonlyMap<string, T>,
  final: ReadonlyMap<string, T>,
): string[] {
  const differs = (field: keyof T): boolean =>
    [...trial].some(
      ([key, item]) => final.has(key) && !isDeepStrictEqual(item[field], final.get(key)?.[field]),
    );
  return Object.entries<string>(coverage)
    .filter(([field, formats]) => formats.split(' ').includes(format) && !differs(field as keyof T))
    .map(([field]) => field);
}

describe('the exports of the convergence tests', () => {
  for (const format of HISTORY_KINDS)
    it(`differ in every field that the reader understands (${format})`, async () => {
      const pair = createExportPair(format, TEST_SEED, 1_800_000_000_000);
      const [trial, final] = [await read(pair.trial), await read(pair.final)];
      assert.deepEqual(listUnvaried(format, USERS, trial.people, final.people), []);
      assert.deepEqual(
        listUnvaried(format, CONVERSATIONS, trial.conversations, final.conversations),
        [],
      );
      assert.deepEqual(listUnvaried(format, MESSAGES, trial.messages, final.messages), []);
      assert.deepEqual(listUnvaried(format, FILES, trial.files, final.files), []);
      const formats = [...final.messages.values()].flatMap(({ text }) =>
        text.entities.map(({ type }) => type),
      );
      for (const type of ['bold', 'link', 'mention', 'channel'])
        assert.ok(formats.includes(type), type);
      for (const kind of ['conversations', 'messages'] as const)
        for (const [one, other] of [
          [trial, final],
          [final, trial],
        ] as const)
          assert.ok(
            [...one[kind].keys()].some((key) => !other[kind].has(key)),
            `no ${kind} were added and removed`,
          );
      if (format !== 'parley') return assert.notDeepEqual(trial.customEmoji, final.customEmoji);
      assert.notDeepEqual(trial.userGroups, final.userGroups);
      assert.notDeepEqual(trial.items, final.items);
    });
});
