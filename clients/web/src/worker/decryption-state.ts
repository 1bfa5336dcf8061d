/** The data that the page stores for decrypting pushes. The service worker imports only the types. */
import type { EncryptedPush } from '@parley/sdk/e2ee';

type ByCallType = readonly [voice: string, video: string];

/** The summary's labels in the page's language, with each function's results in a list. */
interface StoredLabels {
  readonly photo: string;
  readonly video: string;
  readonly sound: string;
  readonly file: string;
  readonly voiceMessage: string;
  readonly someone: string;
  readonly group: string;
  /** Indexed by the count. */
  readonly photoCounts: readonly string[];
  readonly fileCounts: readonly string[];
  readonly call: {
    readonly started: ByCallType;
    readonly missed: ByCallType;
    readonly ended: string;
    readonly declined: string;
    readonly failed: string;
  };
}

/** Stored only while a signed-in account with encrypted chats has its keys on this device. */
export interface DecryptionState {
  readonly userId: string;
  readonly labels: StoredLabels;
}

export interface NotificationText {
  readonly title?: string | undefined;
  readonly body?: string | undefined;
}

/** The global that push-decryptor.ts defines when the service worker imports it. */
export interface DecryptorScope {
  describePush?(push: EncryptedPush, state: DecryptionState): Promise<NotificationText | undefined>;
}
