/** German strings for the console's import page. */
import type { enImport } from './en-import.ts';

const format = (count: number): string => count.toLocaleString('de');

export const deImport: typeof enImport = {
  steps: 'Schritte des Imports',
  stages: ['Upload', 'Prüfen', 'Import', 'Einladen'],
  choose: 'Export hochladen',
  chooseNote:
    'Übernimm Personen, Kanäle und Nachrichten aus Slack oder Mattermost. Du siehst einen Probelauf, bevor sich etwas ändert.',
  chooseFile: 'Datei auswählen',
  dropFile: 'oder die ZIP-Datei hier ablegen',
  howTo: 'So bekommst du den Export',
  sources: [
    [
      'Slack',
      'Öffne als Inhaber oder Admin Workspace-Einstellungen → Daten importieren/exportieren → Exportieren. Slack schickt eine E-Mail, wenn die ZIP-Datei bereit ist. Private Kanäle und Direktnachrichten sind nur enthalten, wenn dein Tarif das erlaubt.',
    ],
    ['Mattermost', 'Führe diesen Befehl aus und hole die ZIP-Datei mit mmctl export download:'],
  ],
  uploading: 'Wird hochgeladen',
  keepOpen: 'Lass diesen Tab geöffnet, bis der Upload fertig ist.',
  bytesOf: (sent, all) => `${sent} von ${all}`,
  retrying: 'Verbindung unterbrochen. Neuer Versuch…',
  unreadable:
    'Die Datei kann nicht gelesen werden. Prüfe, ob sie verschoben wurde, und wähle sie erneut aus.',
  proxyLimit: 'Ein Proxy vor dem Server hat den Upload abgelehnt. Erlaube dort Anfragen mit 9 MB.',
  resume: 'Upload fortsetzen',
  resumeNote: (name, size) =>
    `Der Upload von ${name} (${size}) ist nicht fertig. Wähle dieselbe Datei aus, um ihn fortzusetzen.`,
  discard: 'Upload verwerfen',
  checking: 'Export wird geprüft',
  importing: 'Import läuft',
  keepsRunning:
    'Du kannst diese Seite verlassen. Der Server macht weiter, auch nach einem Neustart.',
  activity: {
    starting: 'Wird gestartet…',
    verifying: 'Datei wird auf Schäden geprüft…',
    reading: 'Export wird gelesen…',
    files: 'Dateien werden importiert…',
    finishing: 'Wird abgeschlossen…',
  },
  messagesOf: (done, total) => `${format(done)} von ${format(total)} Nachrichten`,
  failed: (name) => `${name} kann nicht importiert werden`,
  unchanged: 'Es wurde nichts geändert.',
  dryRun: 'Bereit zum Import',
  dryRunNote: (name) => `Das ist ein Probelauf mit ${name}.`,
  kinds: {
    people: 'Personen und Bots',
    conversations: 'Kanäle und Chats',
    messages: 'Nachrichten',
    files: 'Dateien',
    reactions: 'Reaktionen',
    pins: 'Angeheftet',
  },
  skipped: (count) => `${format(count)} übersprungen`,
  losses: 'Nicht importiert',
  lossesNote: 'Behebe das möglichst vorher. Ein zweiter Import kann nicht alles nachholen.',
  warnings: 'Ausgelassen oder geändert',
  accounts: 'Konten',
  accountsNote: 'Wenn du diesen Workspace schon einmal importiert hast, wähle wieder dasselbe.',
  own: 'Wer bist du in diesem Export?',
  notInExport: 'Ich bin nicht in diesem Export',
  ownNote: 'Dein Konto erhält die Nachrichten, Kanäle und Direktnachrichten dieser Person.',
  ownNone: 'Dein Konto bleibt von allen Personen im Export getrennt.',
  taken: (count) =>
    count === 1
      ? '1 Benutzername existiert hier schon'
      : `${format(count)} Benutzernamen existieren hier schon`,
  takenSame: 'Dieselben Personen: Die vorhandenen Konten erhalten ihren Verlauf',
  takenNew: (example) => `Andere Personen: neue Konten wie ${example} erstellen`,
  takenRequired: 'Wähle, ob die vorhandenen Benutzernamen denselben Personen gehören.',
  unclear: (count) => `Unklarer Zugriff (${format(count)})`,
  unclearNote: 'Einige Personen haben hier Zugriff, den ihnen dieser Export nicht gibt.',
  unclearRemove: 'Zugriff entziehen, bevor Nachrichten hinzukommen',
  unclearKeep: 'Zugriff beibehalten, auch auf die neuen Nachrichten',
  unclearRequired: 'Wähle, ob der unklare Zugriff bleibt oder entzogen wird.',
  sameSource: 'Dieser Export stammt vom selben Server wie der frühere',
  sameSourceNote: (count) =>
    `Personen aus einem früheren Import (${format(count)}) behalten ihre Konten und erhalten ihre Direktnachrichten aus diesem Export. Um einen anderen Server zu importieren, führe „parley import“ mit --source aus.`,
  sameSourceRequired: 'Bestätige, dass dieser Export vom selben Server stammt wie der frühere.',
  guests: (count) => `Gästen vollwertige Konten geben (${format(count)})`,
  guestsNote:
    'Ein vollwertiges Konto kann alle finden und anschreiben. Sonst sind Gäste zunächst deaktiviert.',
  options: 'Optionen',
  fetch: 'Verlinkte Dateien, Fotos und Emojis abrufen',
  fetchNote: (count) =>
    `Der Export enthält dafür nur Links (${format(count)} gefunden). Schalte das ein, um sie von Slack herunterzuladen. Dateien lassen sich später nicht ergänzen.`,
  token: 'Slack-Token (optional)',
  tokenNote:
    'Eigene Emojis und geschützte Dateien brauchen ein Token mit den Scopes emoji:read und files:read. Mit users:read und users:read.email werden auch E-Mail-Adressen geladen, die im Export fehlen. Das Token wird nach dem Import gelöscht.',
  replace: (names) => `${names} ersetzen`,
  replaceNote:
    'Dort hat noch niemand geschrieben. Der leere Kanal wird archiviert, und der importierte übernimmt seinen Namen.',
  renamed: (names) =>
    `Hier schon in Gebrauch: ${names}. Der importierte Kanal bekommt eine Nummer hinter dem Namen.`,
  authors: 'Verfasser zu Chats ohne Mitglieder hinzufügen',
  authorsNote: (count) =>
    `Sonst kann niemand die privaten Chats ohne Mitgliederliste lesen (bis zu ${format(count)}).`,
  start: 'Import starten',
  stop: 'Import abbrechen',
  stopQuestion: 'Import abbrechen?',
  stopFollows:
    'Bereits Importiertes bleibt erhalten. Lade den Export erneut hoch, um fortzufahren.',
  stopped: 'Der Import wurde angehalten',
  stoppedNext: 'Starte ihn erneut, um fortzufahren. Nichts wird doppelt importiert.',
  done: 'Import abgeschlossen',
  donePartly: 'Import abgeschlossen, einiges wurde übersprungen',
  doneNext: 'Sende jetzt allen einen Link, mit dem sie ihr Konto übernehmen.',
  invite: 'Personen einladen',
  result: 'Importiert',
  another: 'Neueren Export importieren',
  anotherNote:
    'Ein späterer Export desselben Workspace ergänzt, was neu ist, und aktualisiert den Zugriff.',
};
