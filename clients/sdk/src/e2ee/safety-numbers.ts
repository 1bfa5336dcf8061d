/** Computes the safety number between the current user and another user, and records whether it has been verified. */
import { fromBase64 } from '../media/bytes.ts';
import type { UserId } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { AccountKeys } from './account-keys.ts';
import { computeSafetyDigits } from './codes.ts';
import type { CommitChain } from './commit-chain.ts';
import type { SafetyNumber } from './e2ee-interface.ts';
import type { KnownKeys } from './known-keys.ts';
import type { Bytes } from './suite.ts';
import type { VerifiedMarks } from './verified-marks.ts';

export interface SafetySources {
  readonly account: AccountKeys;
  readonly known: KnownKeys;
  readonly verified: VerifiedMarks;
  readonly nowMs: number;
  /** The commit chain of the conversation that the safety number is being shown for. */
  readonly chain: CommitChain;
}

export async function getSafetyNumber(
  user: UserId,
  sources: SafetySources,
): Promise<SafetyNumber | undefined> {
  await sources.verified.refresh();
  const accountKey = await findAccountKey(user, sources);
  const own = sources.account.account;
  if (accountKey === undefined || own === undefined) return undefined;
  const me = { userId: own.userId, accountKey: own.publicKey };
  const digits = computeSafetyDigits(me, { userId: user, accountKey });
  return { digits, isVerified: sources.known.isVerified(user, accountKey) };
}

export async function markVerified(
  user: UserId,
  isVerified: boolean,
  sources: SafetySources,
): Promise<void> {
  const accountKey = await findAccountKey(user, sources);
  if (accountKey === undefined) throw new ClientError('USER_UNKNOWN', 'this account has no keys');
  const own = sources.account.account;
  if (own !== undefined) await sources.known.setOwnKey(own.publicKey);
  await sources.known.setVerified(user, accountKey, isVerified, sources.nowMs);
  await sources.verified.refresh();
}

/** The key used in that conversation takes precedence over keys from other conversations or from the server. */
async function findAccountKey(
  user: UserId,
  { account, known, chain }: SafetySources,
): Promise<Bytes | undefined> {
  const used = (await chain.getCurrentKey(user)) ?? known.getKey(user);
  if (used !== undefined) return used;
  const published = (await account.fetchPublished([user])).get(user)?.accountKey;
  return published === undefined ? undefined : fromBase64(published);
}
