/** English strings for sign-in methods, used in the settings and in the screens after the sign-in form. */

export const enAccount = {
  checkMail: 'Check your email',
  codeSent: (email: string) => `We sent a code to ${email}.`,
  linkSent: 'If that account exists and has an email address, we’ve sent a reset link.',
  code: 'Code',
  goOn: 'Continue',
  confirm: 'Confirm',
  backToSignIn: 'Back to sign in',
  forgottenMore: 'We’ll email you a link to reset your password.',
  usernameOrEmail: 'Username or email address',
  sendLink: 'Send reset link',
  chooseNewPassword: 'Choose a new password',
  emailNote: 'Used for password resets and notifications. Other people can’t see it.',

  // Two-factor authentication
  secondFactor: 'Verify it’s you',
  secondFactorMore: 'Your account uses two-factor authentication.',
  setUpFactor: 'Set up two-factor authentication',
  setUpFactorMore: 'This server requires it. Scan this QR code with an authenticator app.',
  appCode: 'Authentication code',
  orRecoveryCode: 'You can also use a recovery code.',
  recoveryCodeField: 'Recovery code',
  noPasskey: 'Couldn’t use your passkey. Try again or enter a recovery code.',
  pictureForApp: 'QR code for your authenticator app',
  typeSecret: 'Can’t scan it? Enter this key in the app:',
  recoveryCodes: 'Recovery codes',
  recoveryCodesMore:
    'Use these codes to sign in if you lose your authenticator or passkey. Each code works once. Store them somewhere safe: they won’t be shown again.',
  saveAsFile: 'Save as file',
  savedThem: 'I’ve saved them',
  scanWithApp: 'Scan this QR code with an authenticator app, then enter the code it shows.',
  factorsMore:
    'Protect your account by requiring an authenticator code or a passkey in addition to your password.',
  passwordForChanges: 'Required to change these settings.',
  addApp: 'Add an authenticator app',
  addPasskey: 'Add a passkey',
  newRecoveryCodes: (left: number) => `New recovery codes (${left} left)`,
  factorKinds: { totp: 'Authenticator app', passkey: 'Passkey' },
  addedOn: (when: string) => `Added ${when}`,
  removeFactor: (name: string) => `Remove ${name}`,
};
