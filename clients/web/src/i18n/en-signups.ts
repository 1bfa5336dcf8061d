/** English strings for approving sign-ups and removing spammers. */
const chats = (count: number): string =>
  `${count.toLocaleString()} ${count === 1 ? 'chat' : 'chats'}`;

export const enSignups = {
  waitingSignups: 'Waiting for approval',
  signupCount: (count: number) =>
    `${count.toLocaleString()} ${count === 1 ? 'sign-up' : 'sign-ups'}`,
  noSignups: 'No one is waiting.',
  approve: 'Approve',
  reject: 'Reject',
  rejectShown: (count: number) => `Reject these ${count.toLocaleString()}`,
  askReject: (who: string) => `Reject ${who}?`,
  askRejectMore: 'They see your decision when they try to sign in. You can still invite them.',
  approved: (username: string, isMailed: boolean) =>
    `@${username} can now sign in, and was ${isMailed ? 'notified by email' : 'not notified'}.`,
  removeSpammer: 'Remove as spammer',
  askRemoveSpammer: 'Permanently remove this account?',
  askRemoveSpammerMore: (count: number) =>
    `The account is erased${count === 0 ? '' : `, and its messages in ${chats(count)} are deleted`}. This can’t be undone.`,
  spammerGroups:
    'The channels and groups that it created are also deleted, with everyone’s messages:',
  spammerGroupMessages: (count: number) =>
    `${count.toLocaleString()} ${count === 1 ? 'message' : 'messages'}`,
  spammerGroupHeld: 'kept for export by a legal hold',
  spammerMoreGroups: (count: number) => `And ${count.toLocaleString()} more.`,
  spammerUnchecked: (count: number) => `${chats(count)} in quarantine could not be checked.`,
  accountDeleted: 'This account was deleted.',
  spammerRemoving:
    'The account is deleted. Its messages, channels and groups are being removed. You can leave this page.',
  spammerRemoved: 'The account was removed with its messages, channels and groups.',
};
