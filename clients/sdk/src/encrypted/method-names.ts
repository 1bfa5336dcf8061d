/** Names that are needed without the encryption code. */

/** The methods of `EndToEnd` that return a promise of plain data. */
export const KEY_METHODS = [
  'enable',
  'unlockIfUnused',
  'safetyNumber',
  'setVerified',
  'newRecoveryCode',
  'wouldInvalidateRecovery',
  'confirmRecoveryCode',
  'recover',
  'waitingDevices',
  'approve',
  'beginAnew',
  'changeKeys',
  'keyHolders',
  'removeOtherDevices',
] as const;

/** The server methods that the encryption layer may intercept. */
export const INTERCEPTED: RegExp =
  /^(Messages\.(Search|ListReactions)|Conversations\.(AcceptInvite|Update)|Reports\.Create|Bots\.(Press|Run))$/;
