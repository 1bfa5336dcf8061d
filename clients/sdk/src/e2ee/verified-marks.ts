/**
 * Shares the user's verified keys among the account's devices, through the `verified` vault entry. Every device keeps a
 * full copy, so it can rewrite an entry that a rotation, a restore or a deleted vault key has made unusable.
 */
import { toBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import type { AccountKeys } from './account-keys.ts';
import { encodeJson } from './device-keys.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import { DAY_MS } from './key-upkeep.ts';
import type { KnownKeys, VerifiedMark } from './known-keys.ts';
import { SerialQueue } from './serial-queue.ts';
import type { Bytes } from './suite.ts';
import { decryptEntry, readKeyNumber, Vault } from './vault.ts';
import { ignorePermanent, retry } from './vault-retries.ts';

interface VerifiedMarksOptions {
  readonly client: E2eeClient;
  readonly account: AccountKeys;
  readonly known: KnownKeys;
  /** Called if `sync` must run again later. */
  readonly onSyncError: () => void;
}

type StoredMark = readonly [user: UserId, key: string, timeMs: number];

const VERIFIED = 'verified';
/** This many marks fit in one entry. Older marks stay on the devices that have them. */
const SHARED_MAX = 1_500;
/** The lengths of a user ID and of a Base64 key. Longer values would overfill the entry. */
const USER_LENGTH_MAX = 30;
const KEY_LENGTH_MAX = 44;
/** No wrong clock is this far ahead. A mark with the latest possible time could never be changed. */
const AHEAD_MS_MAX: number = 100 * 365 * DAY_MS;
/** On a slow connection, a screen shows the device's own marks after this time. */
const WAIT_MS = 3_000;

export class VerifiedMarks {
  readonly #options: VerifiedMarksOptions;
  readonly #vault: Vault;
  readonly #queue = new SerialQueue();

  constructor(options: VerifiedMarksOptions) {
    this.#options = options;
    this.#vault = new Vault((...args) => options.client.call(...args));
  }

  /** Merges this device's marks with the vault's. Returns false if it must run again later. A full vault is not retried. */
  sync(): Promise<boolean> {
    return this.#queue
      .run(() => retry(() => this.#sync()).catch(ignorePermanent))
      .then(
        () => true,
        () => false,
      );
  }

  /** Like `sync`, but also returns while the device is offline. */
  async refresh(): Promise<void> {
    const { client, onSyncError } = this.#options;
    await this.#bindToAccount();
    if (!client.isReady()) return;
    await new Promise<void>((resolve) => {
      const cancel = client.host.after(WAIT_MS, resolve);
      void this.sync().then((isSynced) => {
        cancel();
        if (!isSynced) onSyncError();
        resolve();
      });
    });
  }

  /** After a rotation, devices ignore the former entry, so the rotating device reads it first and rewrites it afterward. */
  async keepThrough(rotate: () => Promise<void>): Promise<void> {
    // A failure must not keep a removed device from losing its access.
    await this.#queue.run(() => retry(() => this.#pull())).catch(() => undefined);
    await rotate();
    if (!(await this.sync())) this.#options.onSyncError();
  }

  async #sync(): Promise<void> {
    const { account, known } = this.#options;
    const stored = await this.#pull();
    const own = encodeMarks(known.listMarks());
    if (stored === undefined || own === undefined || toBase64(own) === stored.content) return;
    // A removed device must not read the new entry.
    const { keyNumber } = account;
    await account.check();
    if (account.keyNumber !== keyNumber) return this.#sync();
    if (account.account === undefined || account.isRotationDue) return;
    await account.write(VERIFIED, own, stored.version);
  }

  /** Accepts the vault's marks. Returns undefined on a locked device. `content` is set only if the newest key encrypts it. */
  async #pull(): Promise<{ readonly version: number; readonly content?: string } | undefined> {
    const { account, known, client } = this.#options;
    if (account.account === undefined) return undefined;
    const entry = (await this.#vault.read(VERIFIED)).get(VERIFIED);
    const keyNumber = entry ? readKeyNumber(entry.sealed) : 0;
    if (keyNumber > account.keyNumber) await account.check();
    await this.#bindToAccount();
    // A removed device can still write with the keys from before the rotation.
    const bytes = entry && (await decryptEntry(entry, account.keysSinceRotation));
    if (bytes !== undefined) await known.mergeMarks(decodeMarks(bytes, client.host.nowMs()));
    const isNewest = bytes !== undefined && keyNumber === account.keyNumber;
    return { version: entry?.version ?? 0, ...(isNewest && { content: toBase64(bytes) }) };
  }

  async #bindToAccount(): Promise<void> {
    const own = this.#options.account.account;
    if (own !== undefined) await this.#options.known.setOwnKey(own.publicKey);
  }
}

/** Devices with the same marks produce the same bytes. Returns undefined if there are no marks. */
function encodeMarks(marks: ReadonlyMap<UserId, VerifiedMark>): Bytes | undefined {
  const newest = [...marks]
    .sort(([a, x], [b, y]) => y.timeMs - x.timeMs || (a < b ? -1 : 1))
    .slice(0, SHARED_MAX)
    .map(([user, { key, timeMs }]): StoredMark => [user, key, timeMs]);
  return newest.length === 0 ? undefined : encodeJson(newest);
}

/** Ignores malformed content, which a stolen device could otherwise use to block the entry for good. */
function decodeMarks(bytes: Bytes, nowMs: number): Map<UserId, VerifiedMark> {
  try {
    const marks = (JSON.parse(new TextDecoder().decode(bytes)) as unknown[])
      .filter(isStoredMark)
      .filter(([, , timeMs]) => timeMs <= nowMs + AHEAD_MS_MAX);
    return new Map(
      marks.slice(0, SHARED_MAX).map(([user, key, timeMs]) => [user, { key, timeMs }]),
    );
  } catch {
    return new Map();
  }
}

function isStoredMark(value: unknown): value is StoredMark {
  const [user, key, timeMs] = Array.isArray(value) ? (value as unknown[]) : [];
  return (
    typeof user === 'string' &&
    user.length <= USER_LENGTH_MAX &&
    typeof key === 'string' &&
    key.length <= KEY_LENGTH_MAX &&
    /^[\w+/=]*$/.test(user + key) &&
    Number.isSafeInteger(timeMs)
  );
}
