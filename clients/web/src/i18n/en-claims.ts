/** English strings for the invitations of imported users. */

const people = (count: number): string =>
  `${count.toLocaleString()} ${count === 1 ? 'person' : 'people'}`;

export const enClaims = {
  importedPeople: 'Imported people',
  arrivedOf: (arrived: number, total: number) =>
    `${arrived.toLocaleString()} of ${total.toLocaleString()} arrived`,
  claimsWhy: 'Each person needs their own link to choose a password and open their account.',
  claimsNoMail:
    'To email the invitations, set PARLEY_SMTP_URL, PARLEY_MAIL_FROM and PARLEY_PUBLIC_URL, and restart the server. You can also download the links and send them yourself.',
  claimsNoPasswords:
    'Invitation links do not work, because password sign-in is off. Set PARLEY_OIDC_LINK=username so that single sign-on opens the imported accounts.',
  mailClaims: (count: number) => `Email ${people(count)}`,
  askMailClaims: (count: number) => `Email an invitation to ${people(count)}?`,
  askMailClaimsMore:
    'Anyone who can read an email can open that person’s account, so check the addresses first.',
  downloadClaims: (count: number) =>
    `Download ${count.toLocaleString()} ${count === 1 ? 'link' : 'links'} (CSV)`,
  claimsDownloaded: 'Keep the file private, and send each person only their own link.',
  mailingClaims: (done: number, total: number) =>
    `Sending ${done} of ${total}… Keep this page open.`,
  claimsSent: (count: number) => `Emailed ${people(count)}.`,
  claimsNotSent: (count: number) => `${people(count)} could not be emailed. See the list below.`,
  claimsAlreadySent: (count: number) =>
    `Skipped ${people(count)} who just got an email. You can resend after a minute.`,
  claimsStopped:
    'Sending stopped because the mail server failed. Run “parley doctor” to find the cause, then send the rest.',
  findClaim: 'Name or email address',
  claimStates: {
    arrived: 'Arrived',
    failed: 'Not sent: the mail server failed. Try again.',
    mailed: 'Emailed',
    linked: 'Link created',
    revoked: 'Revoked',
    new: 'Not invited yet',
  },
  claimRejected: 'Not sent: the mail server rejected this address. Correct it and try again.',
  noClaimEmail: 'No email address',
  selectClaim: (name: string) => `Select ${name}`,
  clearClaims: 'Clear selection',
  sendClaim: 'Send',
  resendClaim: 'Resend',
  editClaimEmail: 'Edit address',
  actionFor: (action: string, name: string) => `${action}: ${name}`,
  claimEmail: 'Email address',
  saveClaimEmail: 'Save address',
  claimEmailNote: 'Changing the address revokes this person’s links.',
  unclaimed: 'not claimed',
  onlyUnclaimed: 'Not claimed only',
  notClaimedYet: 'This account was imported and has not been claimed yet.',
  showInvitation: 'Show invitation',
};
