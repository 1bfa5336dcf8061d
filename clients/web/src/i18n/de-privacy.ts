/** German strings for data retention. */
import type { enPrivacy } from './en-privacy.ts';

export const dePrivacy: typeof enPrivacy = {
  deleteAccountFollows: [
    'Du wirst überall abgemeldet. Dein Name, dein Bild, deine Kontakte und Geräte werden gelöscht.',
    'Du verlässt alle Gruppen. Gruppen, die nur dir gehören, erhalten einen neuen Inhaber.',
    'Dein Benutzername wird später für andere freigegeben.',
    'Das lässt sich nicht rückgängig machen.',
  ],
  whatOfMessages: 'Deine gesendeten Nachrichten',
  messagesOfDeleted: { keep: 'Ohne meinen Namen behalten', delete: 'Löschen' },
  copyFirst: 'Du möchtest eine Kopie deiner Daten? Exportiere sie vorher:',
  deleteAccount: 'Konto endgültig löschen',
  deletingAccount: 'Wird gelöscht…',

  keeping: 'Aufbewahrungsdauer',
  keepingTimes: {
    '0': 'Serverstandard',
    '86400000': '1 Tag',
    '604800000': '1 Woche',
    '2592000000': '30 Tage',
    '7776000000': '90 Tage',
    '31536000000': '1 Jahr',
  },
  keepingOther: (days) => (days < 2 ? 'Einige Stunden' : `${days} Tage`),
  keepingNote: 'Ältere Nachrichten werden für alle gelöscht.',
};
