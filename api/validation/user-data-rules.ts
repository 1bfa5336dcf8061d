/** The kinds of private records that users can store, and their limits. */
import type { MessageRules } from './field-rule.ts';

export interface KindLimits {
  /** The plural noun for error messages. */
  readonly noun: string;
  readonly recordsMax: number;
  readonly valueBytesMax: number;
}

export const USER_DATA_KINDS: Readonly<Record<string, KindLimits>> = {
  draft: { noun: 'drafts', recordsMax: 200, valueBytesMax: 40_000 },
  saved: { noun: 'saved messages', recordsMax: 1_000, valueBytesMax: 500 },
  unread: { noun: 'unread marks', recordsMax: 500, valueBytesMax: 500 },
  folder: { noun: 'folders', recordsMax: 20, valueBytesMax: 500 },
  folderItem: { noun: 'conversations in folders', recordsMax: 2_000, valueBytesMax: 500 },
};

type UserDataRequest = 'PutUserDataRequest' | 'ListUserDataRequest';

export const USER_DATA_RULES: Readonly<Record<UserDataRequest, MessageRules>> = {
  PutUserDataRequest: {
    kind: { required: true, enum: Object.keys(USER_DATA_KINDS) },
    key: {
      required: true,
      pattern: /^[A-Za-z0-9_/:-]{1,100}$/,
      expected: '1 to 100 characters from A-Z a-z 0-9 _ - / :',
    },
    ifRevision: { minimum: 0 },
  },
  ListUserDataRequest: { since: { minimum: 0 } },
};
