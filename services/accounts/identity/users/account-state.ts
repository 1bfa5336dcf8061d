/**
 * Decides whether an account may act. Every credential that acts for a person checks this at each use, in the primary
 * database and without a cache, so a change applies on every node at once (docs/concepts/revocation.md).
 */

/**
 * Returns an SQL expression for the `AccountState` of `user`. Qualify a column named `user_id`. Null, as for a link
 * without a creator, is `active`.
 */
export function buildAccountState(user: string): string {
  return `(case when exists (select from users actor where actor.user_id = ${user} and actor.suspended_at is not null) then 'disabled'
    when exists (select from provider_accounts sso where sso.user_id = ${user} and sso.is_locked) then 'locked'
    else 'active' end)`;
}

/** The SQL condition that any account is linked to the identity provider. */
export const HAS_SSO_LINKS = 'exists (select from provider_accounts)';

/** Returns the SQL condition that `user` is linked to the identity provider. */
export function buildHasSsoLink(user: string): string {
  return `exists (select from provider_accounts p where p.user_id = ${user})`;
}

/** Like `buildHasSsoLink`, but false if the provider has rejected the user, which is a lock without `limited_since`. */
export function buildHasAcceptedSsoLink(user: string): string {
  return `exists (select 1 from provider_accounts p
    where p.user_id = ${user} and (not p.is_locked or p.limited_since is not null))`;
}

/** The SSO links of the accounts that are locked, but not disabled. */
export const LOCKED_LINKS: string = `provider_accounts p where p.is_locked and ${buildAccountState('p.user_id')} = 'locked'`;

/** For a table with `created_by`: true if the row has a creator who is not an active admin. */
export const CREATOR_HAS_LEFT: string = `(created_by is not null and not exists (select from users creator
  where creator.user_id = created_by and creator.role = 'admin' and ${buildAccountState('created_by')} = 'active'))`;
/**
 * For a table with `created_by` and `attributed_at`: when the creator left. A demotion has no time of its own, so a later
 * edit of the creator's profile also moves this time.
 */
export const SUSPENDED_AT = `greatest(attributed_at,
  (select greatest(suspended_at, updated_at) from users where user_id = created_by),
  (select max(locked_at) from provider_accounts where user_id = created_by))`;
