/** The text of email notifications and of the unsubscribe page. */
const en = {
  language: 'en',
  unread: (count: number): string =>
    count === 1 ? '1 unread message' : `${count} unread messages`,
  encryptedChat: 'Encrypted chat',
  someone: 'Someone',
  unclaimed:
    'You haven’t signed in yet. Use the link in your invitation, or ask your admin how to sign in.',
  reason: (workspace: string): string =>
    `You have unread direct messages or mentions in ${workspace}. Replies to this email don’t reach the chat.`,
  unsubscribe: 'Unsubscribe',
  question: 'Stop emails about missed messages?',
  unsubscribed: 'You’re unsubscribed',
  invalidLink: 'This link is no longer valid',
  settingsNote: 'You can turn these emails on or off in Settings → Notifications.',
};

const de: EmailStrings = {
  language: 'de',
  unread: (count) => (count === 1 ? '1 ungelesene Nachricht' : `${count} ungelesene Nachrichten`),
  encryptedChat: 'Verschlüsselter Chat',
  someone: 'Jemand',
  unclaimed:
    'Du hast dich noch nicht angemeldet. Nutze den Link in deiner Einladung oder frag deinen Admin.',
  reason: (workspace) =>
    `Du hast ungelesene Direktnachrichten oder Erwähnungen in ${workspace}. Antworten auf diese E-Mail erreichen den Chat nicht.`,
  unsubscribe: 'Abbestellen',
  question: 'E-Mails zu verpassten Nachrichten abbestellen?',
  unsubscribed: 'Du hast die E-Mails abbestellt',
  invalidLink: 'Dieser Link ist nicht mehr gültig',
  settingsNote:
    'Du kannst diese E-Mails unter Einstellungen → Benachrichtigungen ein- und ausschalten.',
};

export type EmailStrings = typeof en;

export function getEmailStrings(language: string): EmailStrings {
  return /^de\b/i.test(language) ? de : en;
}
