/** Strings for data retention. */
export const enPrivacy = {
  deleteAccountFollows: [
    'You’ll be signed out everywhere. Your name, photo, contacts and devices will be deleted.',
    'You’ll leave all groups. If you’re a group’s only owner, a new owner will be assigned.',
    'Someone else may be able to claim your username later.',
    'This can’t be undone.',
  ],
  whatOfMessages: 'Messages you’ve sent',
  messagesOfDeleted: { keep: 'Keep without my name', delete: 'Delete' },
  copyFirst: 'Want a copy of your data? Export it first:',
  deleteAccount: 'Delete account permanently',
  deletingAccount: 'Deleting…',

  keeping: 'Message retention',
  keepingTimes: {
    '0': 'Server default',
    '86400000': '1 day',
    '604800000': '1 week',
    '2592000000': '30 days',
    '7776000000': '90 days',
    '31536000000': '1 year',
  } as Readonly<Record<string, string>>,
  keepingOther: (days: number) => (days < 2 ? 'A few hours' : `${days} days`),
  keepingNote: 'Older messages are deleted for everyone.',
};
