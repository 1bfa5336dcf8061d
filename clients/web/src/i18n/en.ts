/**
 * English strings for the sign-in page and the server's error reasons. Every other language uses the same keys. The
 * remaining strings load with the chat.
 */

export const en = {
  // Sign-in and sign-up
  opening: 'Opening Parley',
  browserTooOld:
    'This browser is too old for Parley. Update to Chrome or Edge 120, Firefox 125, Safari 17, or later.',
  welcomeAboard: (name: string) => `Welcome to ${name}`,
  signInTitle: (name: string) => `Sign in to ${name}`,
  youAreFirst: 'You’re the first person here.',
  makeAccount: 'Create your account to start chatting.',
  importNotice:
    'Were you in this team’s previous chat? Then you already have an account. Ask your admin for its link.',
  importUnlinked:
    'You seem to have an imported account. Use your invitation link or password, or ask your admin for a new link.',
  awaited: 'Choose a password to access your messages.',
  setPassword: 'Set password',
  havePassword: 'Already have a password?',
  signIn: 'Sign in',
  createAccount: 'Create account',
  createAnAccount: 'Create an account',
  newHere: 'New here?',
  haveAccount: 'Already have an account?',
  or: 'or',
  signInWith: (provider: string) => `Sign in with ${provider}`,
  signInElsewhere: 'Sign in with your company account',
  providerAway: 'Can’t reach your company’s sign-in page. Try again in a moment.',
  linkNeeded:
    'You need an invitation to join. Open your invite link, then sign in. If the link no longer works, ask for a new one.',
  forgotten: 'Forgot your password?',
  askAdminForReset: 'This server can’t send reset emails. Ask your admin to reset your password.',
  usePasskey: 'Use a passkey',
  passkeyNeedsPassword:
    'Your password has changed. Sign in with the new one before using your passkey.',
  unknownPasskey: 'No account found for this passkey.',
  emailAddress: 'Email address',
  emailOf: (domains: readonly string[]) => `Use your ${domains.join(' or ')} address.`,
  badEmail: 'This email address is invalid or can’t receive mail.',
  emailNotes: {
    optional: 'Optional. Used for password resets and notifications.',
    email: 'We’ll send you a verification code.',
    approval: 'Optional. We’ll email you when you’re approved.',
  },
  providerEmailNeeded: 'Your account needs a verified email address that this server allows.',
  approvalNotice: 'An admin approves each new account.',
  waitingForApproval: 'Waiting for approval',
  approvalStates: {
    waiting: 'Your request was sent. You can sign in once an admin approves it.',
    rejected: 'An admin declined your sign-up. To join, ask for an invitation.',
  } as Readonly<Record<string, string>>,
  tooManyAttempts: (minutes: number) => `Too many attempts. Try again in ${minutes} minutes.`,
  approvalsFull: (limit: string) =>
    `The limit of ${limit} unapproved sign-ups is reached. Try again later, or ask an admin for an invitation.`,
  wrongDomain: 'Use an email address from an allowed domain.',
  yourName: 'Your name',
  username: 'Username',
  usernameOrEmail: 'Username or email address',
  usernameNote: '3–50 characters: a–z, 0–9, dots, dashes or underscores.',
  password: 'Password',
  passwordNote: 'At least 8 characters.',
  invitationCode: 'Invitation code',
  invitationNote: 'Paste the code or link from your admin.',
  inviteOnlyNotice:
    'This server is invite-only. To create an account, ask an admin for an invitation code.',
  typeCode: 'Enter your invitation code.',
  typePassword: 'Enter your password.',
  badUsername: 'Use 3–50 characters: a–z, 0–9, dots, dashes or underscores.',
  codeMissing: 'This server is invite-only. Enter your invitation code.',
  codeUnknown: 'This invitation is invalid or has already been used. Ask for a new one.',
  originDenied: 'The server doesn’t allow access from this address.',
};
