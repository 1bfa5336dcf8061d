/** Finds the creator of a service token, a webhook or a bot's credential that an earlier version created. Only the audit log has recorded it. */
import { decodeId, decodeUuid, type UserId } from '../../../../core/ids.ts';
import type { AuditEntry, AuditStore } from '../../audit/contract.ts';
import type { PgServiceTokens } from './pg-service-tokens.ts';
import type { ServiceToken } from '../contract.ts';
import { parseUserId } from '../new-ids.ts';

export interface TokenStores {
  readonly serviceTokens: PgServiceTokens;
  readonly audit: Pick<AuditStore, 'list'>;
}

interface Creation {
  readonly act: string;
  readonly createTimeMs: number;
  readonly matches: (entry: AuditEntry) => boolean;
  /** The ID of the created item, if it is a token. */
  readonly tokenId?: string;
}

const CALL_MS_MAX = 60_000;
const PAGE = 500;

/** Stores the token's creator, and returns it. */
export async function attributeToken(
  stores: TokenStores,
  token: ServiceToken,
): Promise<UserId | undefined> {
  if (token.isUnattributed !== true) return token.creatorId;
  const fold = (name: string): string => name.normalize().trim().toLowerCase();
  const creatorId = await findCreator(stores, {
    ...token,
    act: 'admin.create-token',
    matches: ({ about }) => fold(about) === fold(token.name),
  });
  await stores.serviceTokens.attribute(token.tokenId, creatorId);
  return creatorId;
}

/** Returns the admin who created an item, directly or through tokens. */
export async function findCreator(
  stores: TokenStores,
  creation: Creation,
): Promise<UserId | undefined> {
  return resolveActor(stores, await findActor(stores.audit, creation), creation.tokenId);
}

/** Returns the admin who last set a bot's URL, directly or through tokens. */
export async function findUrlCreator(
  stores: TokenStores,
  botId: UserId,
): Promise<UserId | undefined> {
  const entries = await stores.audit.list({
    ...{ by: [], about: [botId], act: 'admin.set-bot-url', after: '', limit: PAGE },
    ...{ sinceMs: 0, untilMs: Date.UTC(9999, 0) },
  });
  return resolveActor(
    stores,
    entries.find(({ outcome }) => ['begun', 'done'].includes(outcome))?.by ?? '',
  );
}

async function resolveActor(
  stores: TokenStores,
  actor: string,
  childId?: string,
): Promise<UserId | undefined> {
  if (decodeId('usr', actor) !== undefined) return parseUserId(actor, 'by');
  const parentId = actor.replace(/^token /, '');
  if (decodeUuid(parentId) === undefined) return undefined;
  // IDs start with their time, so this check also rules out a cycle.
  if (childId !== undefined && parentId >= childId) return undefined;
  const parent = await stores.serviceTokens.get(parentId);
  return parent && attributeToken(stores, parent);
}

/**
 * An entry lacks the item's ID. One node's clock stamps the `begun` entry, the item and the `done` entry, in that order,
 * so the nearest matching entry on the correct side is the item's. Returns '' if there is none.
 */
async function findActor(
  audit: TokenStores['audit'],
  { act, createTimeMs, matches }: Creation,
): Promise<string> {
  const [sinceMs, untilMs] = [createTimeMs - CALL_MS_MAX, createTimeMs + CALL_MS_MAX];
  const query = { by: [], about: [], act, sinceMs, untilMs, limit: PAGE };
  let nearest = { by: '', gapMs: Infinity };
  for (let after: string | undefined = ''; after !== undefined;) {
    const entries = await audit.list({ ...query, after });
    for (const entry of entries) {
      const { by, outcome, timeMs } = entry;
      const gapMs = (timeMs - createTimeMs) * (outcome === 'begun' ? -1 : 1);
      const isMatch = ['begun', 'done'].includes(outcome) && matches(entry);
      if (isMatch && gapMs >= 0 && gapMs < nearest.gapMs) nearest = { by, gapMs };
    }
    after = entries[PAGE - 1]?.entryId;
  }
  return nearest.by;
}
