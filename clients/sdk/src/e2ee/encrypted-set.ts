/**
 * The set of conversations that the account knows to be encrypted. Entries are never removed, so the server cannot
 * downgrade a conversation to plaintext. The set is stored on the device and shared with the account's other devices
 * through the vault.
 */
import type { ConversationId } from '../protocol/contract.ts';
import { isPermanentError, getReason } from '../protocol/errors.ts';
import { isId } from '../protocol/ids.ts';
import { DeviceStore } from './device-store.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import type { SerializedRing } from './key-ring.ts';
import type { Bytes } from './suite.ts';
import { SerialQueue } from './serial-queue.ts';
import { Vault, type VaultEntry } from './vault.ts';

interface EncryptedSetDependencies {
  client(): E2eeClient;
  /** Decrypts a vault entry. Returns undefined if this device does not have the key. */
  decrypt(entry: VaultEntry): Promise<Bytes | undefined>;
  /** Called when an ID could not be written to the vault. */
  onShareError(): void;
}

/** The entry is not encrypted, because the server knows these IDs anyway and devices without keys also need them. */
const ENTRY = 'encrypted';
const KIND = 'sealed';
/** Limitation: a vault entry can only hold this many IDs, so the oldest ones are not shared. */
const SHARED_MAX = 4_000;
/** After this interval, the vault is checked again before any more plaintext is sent. */
const FRESH_MS = 60_000;
const CHECKED_MAX = 5_000;
const TRIES_MAX = 5;

export class EncryptedSet {
  readonly #dependencies: EncryptedSetDependencies;
  readonly #vault: Vault;
  readonly #ids = new Set<ConversationId>();
  /** When each conversation was last confirmed not to be listed in the vault. */
  readonly #checkedAtMs = new Map<ConversationId, number>();
  readonly #checks = new SerialQueue();
  readonly #shares = new SerialQueue();
  #store: DeviceStore | undefined;
  #isShareQueued = false;

  constructor(dependencies: EncryptedSetDependencies) {
    this.#dependencies = dependencies;
    this.#vault = new Vault((...args) => dependencies.client().call(...args));
  }

  /** The most recently added IDs, limited to as many as fit in a vault entry. */
  get recent(): readonly ConversationId[] {
    return [...this.#ids].slice(-SHARED_MAX);
  }

  async load(): Promise<void> {
    for (const id of (await this.#openStore().all(KIND)).keys()) this.#ids.add(id);
  }

  /** Called when the client restarts. */
  reconnect(): void {
    this.#store = undefined;
  }

  has(id: ConversationId): boolean {
    return this.#ids.has(id);
  }

  /** Takes effect immediately. The device and the vault are updated in the background. */
  add(id: ConversationId): void {
    if (!this.#remember(id) || this.#isShareQueued) return;
    this.share().catch(() => this.#dependencies.onShareError());
  }

  /** Returns true if the vault was checked recently and did not list the conversation as encrypted. */
  isCheckedPlain(id: ConversationId): boolean {
    const checkedAtMs = this.#checkedAtMs.get(id) ?? -Infinity;
    return !this.has(id) && this.#dependencies.client().host.monotonicMs() - checkedAtMs < FRESH_MS;
  }

  /**
   * Whether any of the account's devices recorded the conversation as encrypted. Rejects if the conversation has never
   * been checked, and neither the vault nor its log can answer.
   */
  check(id: ConversationId): Promise<boolean> {
    return this.#checks.run(async () => {
      if (this.has(id) || this.isCheckedPlain(id)) return this.has(id);
      try {
        const found = await this.#vault.read(ENTRY, `c/${id}`);
        this.#merge(found.get(ENTRY));
        if (await this.#hasSecrets(found.get(`c/${id}`))) this.add(id);
      } catch (error) {
        // Guests do not have a vault, and an outage should not interrupt a conversation that has already been checked.
        if (!isPermanentError(error) && !this.#checkedAtMs.has(id)) await this.#checkLog(id, error);
      }
      if (this.#checkedAtMs.size >= CHECKED_MAX) this.#checkedAtMs.clear();
      this.#checkedAtMs.set(id, this.#dependencies.client().host.monotonicMs());
      return this.has(id);
    });
  }

  /**
   * The vault needs the server's database, and a conversation's log does not. A dishonest server gains nothing by
   * claiming an outage, because it could also return an empty vault.
   */
  async #checkLog(id: ConversationId, error: unknown): Promise<void> {
    const client = this.#dependencies.client();
    const isOutage = getReason(error) === 'BACKEND_UNAVAILABLE' && client.isReady();
    const conversation = isOutage ? await client.refresh(id) : undefined;
    if (conversation === undefined) throw error;
    if (conversation.encryption === 'mls') this.add(id);
  }

  /** Performs a two-way merge between the local set and the vault. */
  share(): Promise<void> {
    this.#isShareQueued = true;
    return this.#shares.run(async () => {
      this.#isShareQueued = false;
      for (let tries = 1; ; tries++) {
        const entry = (await this.#vault.read(ENTRY)).get(ENTRY);
        const shared = this.#merge(entry);
        const { recent } = this;
        if (recent.every((id) => shared.has(id))) return;
        try {
          const bytes = new TextEncoder().encode(recent.join('\n'));
          await this.#vault.put(ENTRY, bytes, entry?.version ?? 0);
          return;
        } catch (error) {
          if (getReason(error) !== 'VERSION_CONFLICT' || tries === TRIES_MAX) throw error;
        }
      }
    });
  }

  #merge(entry: VaultEntry | undefined): ReadonlySet<ConversationId> {
    const lines = new TextDecoder().decode(entry?.sealed).split('\n');
    const shared = new Set(lines.filter((id) => isId('cnv', id)).slice(-SHARED_MAX));
    for (const id of shared) this.#remember(id);
    return shared;
  }

  /** Older SDKs only write key rings. A ring may not contain any secrets if the first commit lost a race. */
  async #hasSecrets(entry: VaultEntry | undefined): Promise<boolean> {
    const bytes = entry && (await this.#dependencies.decrypt(entry));
    if (bytes === undefined) return false;
    return (JSON.parse(new TextDecoder().decode(bytes)) as SerializedRing).secrets.length > 0;
  }

  #remember(id: ConversationId): boolean {
    if (this.#ids.has(id)) return false;
    this.#ids.add(id);
    // If this write fails, the vault and the cached conversation still record that the conversation is encrypted.
    this.#openStore()
      .write([[KIND, id], true])
      .catch(() => undefined);
    this.#dependencies.client().encryptionChanged(id);
    return true;
  }

  #openStore(): DeviceStore {
    this.#store ??= new DeviceStore(this.#dependencies.client());
    return this.#store;
  }
}
