/**
 * Deletes the commit secrets whose messages have all expired. Each device decides for itself, and only if both the log
 * and its own clock agree, so neither a wrong clock nor another device can take a secret from it.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import type { Body, ConversationId, Message, Sequence } from '../protocol/contract.ts';
import type { ConversationKeys } from './conversation-keys.ts';
import type { DeviceStore } from './device-store.ts';
import type { E2eeClient, SealedRow } from './e2ee-interface.ts';
import type { KeyRing } from './key-ring.ts';
import { DAY_MS } from './key-upkeep.ts';
import type { MessageCipher } from './message-cipher.ts';
import { FOREVER, getExpiryTime, type SecretUse } from './secret-lifetimes.ts';
import { SerialQueue } from './serial-queue.ts';

interface ExpiredSecretsOptions {
  readonly client: E2eeClient;
  readonly shelf: DeviceStore;
  readonly seal: MessageCipher;
  getKeys(id: ConversationId): ConversationKeys;
  /** Called before secrets are deleted, with the Base64 references of the key packages that could derive them again. */
  onDelete(packages: readonly string[]): Promise<void>;
}

interface ExpiryRecord {
  /** This device has tried to derive the secrets of all commits through this one, in this conversation epoch. */
  readonly derived?: readonly [epoch: number, commit: Sequence];
  /** How long each secret is needed at least. The key is the commit's timestamp, because a restore reuses sequences. */
  readonly neededUntil?: Readonly<Record<number, number>>;
}

type Need = readonly [commitTimeMs: number, untilMs: number];

const KIND = 'expiry';
/** Expiry times are rounded up, so that most messages cause no write. */
const STEP_MS = 3_600_000;
/** A device follows no more commits than this. */
const COMMITS_MAX = 1_000;

export class ExpiredSecrets {
  readonly #options: ExpiredSecretsOptions;
  readonly #writes = new SerialQueue();

  constructor(options: ExpiredSecretsOptions) {
    this.#options = options;
  }

  /** Remembers when decrypted rows expire, in case the server later claims that they expired sooner. */
  async recordRows(
    id: ConversationId,
    rows: readonly SealedRow[],
    bodies: readonly (Body | undefined)[],
  ): Promise<void> {
    const ring = await this.#options.getKeys(id).chain.getRing();
    const needs = rows.flatMap(({ sealed, timeMs = 0 }, i): Need[] => {
      const commitTimeMs = ring.getTimeMs(sealed.mlsEpoch ?? 0);
      if (commitTimeMs === undefined || !(bodies[i]?.message ?? bodies[i]?.update)) return [];
      return [[commitTimeMs, getExpiryTime({ timeMs, content: { sealed } })]];
    });
    if (needs.length > 0) await this.#update(id, needs);
  }

  /** Afterwards, the vault has every secret that this account's key packages can open in the conversation. */
  async sweep(id: ConversationId): Promise<void> {
    const { client } = this.#options;
    const keys = this.#options.getKeys(id);
    const { mlsCommit = 0 } = (await client.refresh(id)) ?? {};
    const ring = await keys.chain.getRing();
    const { epoch } = ring;
    await this.#deriveAll(id, keys, [epoch, mlsCommit]);
    const { neededUntil = {} } = await this.#read(id);
    const expired: Sequence[] = [];
    for (const commit of ring.commits) {
      const untilMs = neededUntil[ring.getTimeMs(commit) ?? 0] ?? 0;
      if (ring.isDeleted(commit) || untilMs === FOREVER) continue;
      if (commit === ring.newest?.commit) await this.#closeIfTimed(id, ring, commit);
      if (untilMs > client.host.nowMs() || commit >= (ring.newest?.commit ?? 0)) continue;
      if (await this.#isExpired(id, ring, commit)) expired.push(commit);
    }
    // Group states can also derive the secrets that another device deleted before this one received them.
    const newest = Math.min(ring.newest?.commit ?? 0, mlsCommit);
    const deleted = ring.commits.filter((commit) => ring.isDeleted(commit) && commit < newest);
    const last = Math.max(0, ...expired, ...deleted);
    if (expired.length === 0 && last <= ring.floor) return;
    const packages: string[] = [];
    await keys.chain.syncVault();
    for (const commit of ring.commits.filter((each) => each > ring.floor && each <= last)) {
      const used = await keys.chain.findPackage(commit);
      if (used !== undefined) packages.push(toBase64(used.ref));
    }
    await this.#options.onDelete(packages);
    await keys.chain.deleteSecrets(epoch, expired, last);
  }

  /** Old group states and key packages are about to be deleted, so no secret may still depend on them. */
  async #deriveAll(
    id: ConversationId,
    { chain, lifetimes }: ConversationKeys,
    latest: NonNullable<ExpiryRecord['derived']>,
  ): Promise<void> {
    const [epoch, through = 0] = (await this.#read(id)).derived ?? [];
    const commits: Sequence[] = [];
    let at = latest[1];
    while (at > (epoch === latest[0] ? through : 0) && commits.length < COMMITS_MAX) {
      commits.unshift(at);
      at = await lifetimes.findCommitBefore(at);
    }
    if (commits.length > 0) chain.allowRetry();
    for (const commit of commits) await chain.secret(commit);
    if (chain.needsShare) await chain.syncVault();
    if (commits.length > 0) await this.#update(id, [], latest);
  }

  /** The latest secret is part of the group state, so a commit must replace it before it can be deleted. */
  async #closeIfTimed(id: ConversationId, ring: KeyRing, commit: Sequence): Promise<void> {
    const commitTimeMs = ring.getTimeMs(commit) ?? 0;
    if (Math.abs(this.#options.client.host.nowMs() - commitTimeMs) < DAY_MS) return;
    const { untilMs, hasErased } = await this.#readUse(id, ring, commit);
    if (untilMs === FOREVER || (untilMs === 0 && !hasErased)) return;
    // Earlier secrets can be deleted even if the conversation accepts no commit.
    await this.#options
      .getKeys(id)
      .renew()
      .catch(() => undefined);
  }

  async #isExpired(id: ConversationId, ring: KeyRing, commit: Sequence): Promise<boolean> {
    const { untilMs, hasErased, isClosed } = await this.#readUse(id, ring, commit);
    if (untilMs > 0 || !isClosed) return false;
    if (!hasErased) await this.#update(id, [[ring.getTimeMs(commit) ?? 0, FOREVER]]);
    return hasErased;
  }

  async #readUse(id: ConversationId, ring: KeyRing, commit: Sequence): Promise<SecretUse> {
    const decrypt = async (row: Message): Promise<Body | undefined> => {
      const { senderUserId = '', clientMessageId = '' } = row;
      const [secret, accountKey] = [
        ring.getSecret(commit),
        ring.getAccountKey(senderUserId, commit),
      ];
      if (secret === undefined || accountKey === undefined) return undefined;
      const envelope = { conversationId: id, commit, senderUserId, clientMessageId };
      const bytes = fromBase64(row.content?.sealed?.ciphertext ?? '');
      return this.#options.seal
        .open(bytes, envelope, { secret, accountKey })
        .catch(() => undefined);
    };
    const use = await this.#options.getKeys(id).lifetimes.readUse(commit, decrypt);
    if (use.untilMs > 0) await this.#update(id, [[ring.getTimeMs(commit) ?? 0, use.untilMs]]);
    return use;
  }

  #read(id: ConversationId): Promise<ExpiryRecord> {
    return this.#writes.run(async () => (await this.#options.shelf.read(KIND, id)) ?? {});
  }

  #update(
    id: ConversationId,
    needs: readonly Need[],
    derived?: ExpiryRecord['derived'],
  ): Promise<void> {
    const { shelf: store } = this.#options;
    return this.#writes.run(async () => {
      const before = (await store.read<ExpiryRecord>(KIND, id)) ?? {};
      const ring = await this.#options.getKeys(id).chain.getRing();
      const neededUntil: Record<number, number> = {};
      for (const commit of ring.commits) {
        const timeMs = ring.getTimeMs(commit) ?? 0;
        const untilMs = before.neededUntil?.[timeMs];
        if (untilMs !== undefined && !ring.isDeleted(commit)) neededUntil[timeMs] = untilMs;
      }
      for (const [timeMs, untilMs] of needs) {
        const rounded = Math.min(FOREVER, Math.ceil(untilMs / STEP_MS) * STEP_MS);
        neededUntil[timeMs] = Math.max(neededUntil[timeMs] ?? 0, rounded);
      }
      const record = { ...before, neededUntil, ...(derived && { derived }) };
      if (JSON.stringify(record) !== JSON.stringify(before))
        await store.write([[KIND, id], record]);
    });
  }
}
