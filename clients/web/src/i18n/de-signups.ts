/** German strings for approving sign-ups and removing spammers. */
import type { enSignups } from './en-signups.ts';

const chats = (count: number): string =>
  `${count.toLocaleString('de')} ${count === 1 ? 'Chat' : 'Chats'}`;

export const deSignups: typeof enSignups = {
  waitingSignups: 'Warten auf Freigabe',
  signupCount: (count) =>
    `${count.toLocaleString('de')} ${count === 1 ? 'Registrierung' : 'Registrierungen'}`,
  noSignups: 'Niemand wartet.',
  approve: 'Freigeben',
  reject: 'Ablehnen',
  rejectShown: (count) => `Diese ${count.toLocaleString('de')} ablehnen`,
  askReject: (who) => `${who} ablehnen?`,
  askRejectMore:
    'Deine Entscheidung erscheint beim nächsten Anmeldeversuch. Eine Einladung bleibt möglich.',
  approved: (username, isMailed) =>
    `@${username} kann sich jetzt anmelden und wurde ${isMailed ? 'per E-Mail' : 'nicht'} benachrichtigt.`,
  removeSpammer: 'Als Spammer entfernen',
  askRemoveSpammer: 'Dieses Konto endgültig entfernen?',
  askRemoveSpammerMore: (count) =>
    `Das Konto wird${count === 0 ? '' : ` mit seinen Nachrichten in ${chats(count)}`} gelöscht. Das lässt sich nicht rückgängig machen.`,
  spammerGroups:
    'Die von ihm erstellten Kanäle und Gruppen werden ebenfalls gelöscht, mit den Nachrichten aller Mitglieder:',
  spammerGroupMessages: (count) =>
    `${count.toLocaleString('de')} ${count === 1 ? 'Nachricht' : 'Nachrichten'}`,
  spammerGroupHeld: 'bleibt wegen einer Aufbewahrungspflicht exportierbar',
  spammerMoreGroups: (count) => `Und ${count.toLocaleString('de')} weitere.`,
  spammerUnchecked: (count) => `Wegen Quarantäne nicht geprüft: ${chats(count)}.`,
  accountDeleted: 'Dieses Konto wurde gelöscht.',
  spammerRemoving:
    'Das Konto ist gelöscht. Seine Nachrichten, Kanäle und Gruppen werden entfernt. Du kannst diese Seite verlassen.',
  spammerRemoved: 'Das Konto wurde mit seinen Nachrichten, Kanälen und Gruppen entfernt.',
};
