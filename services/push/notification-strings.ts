/** The text that the server adds to pushes and emails, in the reader's language. */
import { ENGLISH_LABELS, type SummaryLabels } from '../../core/message-summary.ts';

export interface NotificationStrings extends SummaryLabels {
  readonly reminder: string;
  readonly scheduleFailed: string;
  readonly sessionExpired: string;
  readonly guestSessionExpired: string;
  readonly appSessionExpired: string;
}

const en: NotificationStrings = {
  ...ENGLISH_LABELS,
  reminder: 'You asked to be reminded about a message.',
  scheduleFailed: 'A scheduled message wasn’t sent.',
  sessionExpired: 'Your session has expired. Sign in again to keep getting notifications.',
  guestSessionExpired: 'Your guest access has expired. Use an invitation to join again.',
  appSessionExpired: 'Open the app to keep getting message notifications.',
};

const de: NotificationStrings = {
  photo: 'Foto',
  video: 'Video',
  sound: 'Audio',
  file: 'Datei',
  voiceMessage: 'Sprachnachricht',
  photoCount: (count) => `${count} Fotos`,
  fileCount: (count) => `${count} Dateien`,
  reminder: 'Du wolltest an eine Nachricht erinnert werden.',
  scheduleFailed: 'Eine geplante Nachricht wurde nicht gesendet.',
  sessionExpired:
    'Deine Sitzung ist abgelaufen. Melde dich erneut an, um weiter Benachrichtigungen zu erhalten.',
  guestSessionExpired: 'Dein Gastzugang ist abgelaufen. Tritt mit einer Einladung erneut bei.',
  appSessionExpired: 'Öffne die App, um weiter über Nachrichten informiert zu werden.',
};

export function getNotificationStrings(language = ''): NotificationStrings {
  return /^de\b/i.test(language) ? de : en;
}
