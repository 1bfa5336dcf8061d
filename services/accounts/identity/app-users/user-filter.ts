/** Filters for an application's users. The index stores hashes of the terms, so their format must never change. */
import { listCustomTerms } from '../../../../core/rules/custom-filter.ts';
import { splitName, splitQuery } from '../../../../core/portable/search/name-search.ts';
import { getCustomField } from '../profiles/profiles.ts';
import { getAppRole } from './app-user-rules.ts';
import type { AppUser } from './app-user-store.ts';

/** An empty field matches every user. */
export interface UserFilter {
  readonly name: string;
  readonly role: string;
  readonly customTerms: readonly string[];
}

/** Replaces the terms of a user who has too many. Such a user is a candidate for every filter. */
export const OVERFLOW_TERM = 'overflow';
const TERMS_MAX = 100;
const PREFIX_LENGTHS = [1, 2, 3, 5, 8];

export function listUserTerms(user: AppUser): readonly string[] {
  const terms = new Set([
    `role ${getAppRole(user)}`,
    ...splitName(user.displayName).flatMap(listPrefixTerms),
    ...listCustomTerms(getCustomField(user).custom),
  ]);
  return terms.size > TERMS_MAX ? [OVERFLOW_TERM] : [...terms];
}

/** Every matching user has these terms, but a user who has them does not necessarily match. */
export function listFilterTerms({ name, role, customTerms }: UserFilter): readonly string[] {
  const prefixes = splitQuery(name).flatMap((word) => listPrefixTerms(word).slice(-1));
  return [...(role === '' ? [] : [`role ${role}`]), ...prefixes, ...customTerms];
}

export function matchesFilter(user: AppUser, { name, role, customTerms }: UserFilter): boolean {
  if (role !== '' && role !== getAppRole(user)) return false;
  if (name !== '' && !matchesIndexedParts(name, user.displayName)) return false;
  if (customTerms.length === 0) return true;
  const terms = listCustomTerms(getCustomField(user).custom);
  return customTerms.every((term) => terms.includes(term));
}

/** Stricter than `matchesName`, so that a scan finds the same users as the index. */
function matchesIndexedParts(query: string, name: string): boolean {
  const parts = splitName(name);
  return splitQuery(query).every((word) => parts.some((part) => part.startsWith(word)));
}

function listPrefixTerms(word: string): string[] {
  const characters = Array.from(word);
  return PREFIX_LENGTHS.filter((length) => length <= characters.length).map(
    (length) => `name ${characters.slice(0, length).join('')}`,
  );
}
