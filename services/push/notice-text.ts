/** The content of notifications sent by services. It is stored encrypted in the database until it is sent. */
import { decodeUuid, encodeId } from '../../core/ids.ts';
import type { KeyWrap } from '../accounts/identity/ports.ts';
import type { PushMessage } from './contract.ts';
import { getStrings } from '../../platform/i18n/strings.ts';

export interface NoticeText {
  readonly title: string;
  readonly body: string;
  readonly data: Readonly<Record<string, string>>;
}

const DAY_MS = 24 * 3600 * 1000;

export const TEST_MESSAGE: PushMessage = {
  kind: 'test',
  collapseId: 'parley-test',
  isQuiet: false,
  lifeMs: 60_000,
  badge: undefined,
  title: 'Parley',
  body: getStrings().push.test,
  data: {},
};

export function encryptNotice(text: NoticeText, keyWrap: KeyWrap): Uint8Array {
  return keyWrap.wrap(Buffer.from(JSON.stringify(text)));
}

export function decryptNotice(sealed: Uint8Array, keyWrap: KeyWrap): NoticeText {
  return JSON.parse(Buffer.from(keyWrap.unwrap(sealed)).toString('utf8')) as NoticeText;
}

export function toNoticeMessage(id: string, sealed: Uint8Array, keyWrap: KeyWrap): PushMessage {
  const { title, body, data } = decryptNotice(sealed, keyWrap);
  const notificationId = encodeId('evt', decodeUuid(id) ?? new Uint8Array(16));
  return {
    kind: 'notice',
    collapseId: notificationId,
    isQuiet: false,
    lifeMs: DAY_MS,
    badge: undefined,
    title,
    body,
    // Do not let the service's data override our own fields.
    data: { ...data, notificationId },
  };
}
