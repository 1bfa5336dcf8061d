/**
 * Whether an account may act. `locked` lasts until the user's next SSO sign-in. `disabled` includes erased accounts, and
 * comes first because it is the safe reading of an unknown value.
 */
export const ACCOUNT_STATES = ['disabled', 'locked', 'active'] as const;

export type AccountState = (typeof ACCOUNT_STATES)[number];
