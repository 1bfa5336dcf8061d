/** German strings for the invitations of imported users. */
import type { enClaims } from './en-claims.ts';

const people = (count: number): string =>
  `${count.toLocaleString()} ${count === 1 ? 'Person' : 'Personen'}`;

export const deClaims: typeof enClaims = {
  importedPeople: 'Importierte Personen',
  arrivedOf: (arrived, total) =>
    `${arrived.toLocaleString()} von ${total.toLocaleString()} angekommen`,
  claimsWhy: 'Jede Person braucht ihren eigenen Link, um ein Passwort für ihr Konto zu wählen.',
  claimsNoMail:
    'Um die Einladungen per E-Mail zu senden, setze PARLEY_SMTP_URL, PARLEY_MAIL_FROM und PARLEY_PUBLIC_URL und starte den Server neu. Du kannst die Links auch herunterladen und selbst senden.',
  claimsNoPasswords:
    'Einladungslinks funktionieren nicht, weil die Anmeldung mit Passwort aus ist. Setze PARLEY_OIDC_LINK=username, damit Single Sign-on die importierten Konten öffnet.',
  mailClaims: (count) => `E-Mail an ${people(count)} senden`,
  askMailClaims: (count) => `Einladung an ${people(count)} senden?`,
  askMailClaimsMore:
    'Wer eine E-Mail lesen kann, kann das Konto dieser Person öffnen. Prüfe deshalb zuerst die Adressen.',
  downloadClaims: (count) =>
    `${count.toLocaleString()} ${count === 1 ? 'Link' : 'Links'} herunterladen (CSV)`,
  claimsDownloaded: 'Halte die Datei geheim und sende jeder Person nur ihren eigenen Link.',
  mailingClaims: (done, total) => `Sende ${done} von ${total} … Lass diese Seite geöffnet.`,
  claimsSent: (count) => `E-Mail an ${people(count)} gesendet.`,
  claimsNotSent: (count) => `An ${people(count)} konnte nicht gesendet werden. Siehe Liste unten.`,
  claimsAlreadySent: (count) =>
    `${people(count)} übersprungen, weil gerade eine E-Mail gesendet wurde. Nach einer Minute kannst du erneut senden.`,
  claimsStopped:
    'Das Senden wurde wegen eines Fehlers des Mailservers beendet. Finde die Ursache mit „parley doctor“ und sende dann den Rest.',
  findClaim: 'Name oder E-Mail-Adresse',
  claimStates: {
    arrived: 'Angekommen',
    failed: 'Nicht gesendet: Fehler des Mailservers. Versuche es erneut.',
    mailed: 'Gesendet',
    linked: 'Link erstellt',
    revoked: 'Widerrufen',
    new: 'Noch nicht eingeladen',
  },
  claimRejected: 'Nicht gesendet: Der Mailserver lehnt diese Adresse ab. Korrigiere sie.',
  noClaimEmail: 'Keine E-Mail-Adresse',
  selectClaim: (name) => `${name} auswählen`,
  clearClaims: 'Auswahl aufheben',
  sendClaim: 'Senden',
  resendClaim: 'Erneut senden',
  editClaimEmail: 'Adresse ändern',
  actionFor: (action, name) => `${action}: ${name}`,
  claimEmail: 'E-Mail-Adresse',
  saveClaimEmail: 'Adresse speichern',
  claimEmailNote: 'Eine neue Adresse widerruft die Links dieser Person.',
  unclaimed: 'nicht übernommen',
  onlyUnclaimed: 'Nur nicht übernommene',
  notClaimedYet: 'Dieses Konto wurde importiert und noch nicht übernommen.',
  showInvitation: 'Einladung anzeigen',
};
