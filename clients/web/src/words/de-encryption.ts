/** Texts about end-to-end encryption, in German. */
import type { enEncryption } from './en-encryption.ts';

export const deEncryption: typeof enEncryption = {
  encryption: 'Verschlüsselung',
  notEncrypted: 'Nicht Ende-zu-Ende-verschlüsselt',
  twoRead: (name) =>
    `Was hier geschrieben wird, können nur deine Geräte und die von ${name} lesen.`,
  membersRead: 'Was hier geschrieben wird, können nur die Geräte der Mitglieder lesen.',
  onlyYouRead: 'Was hier geschrieben wird, können nur deine Geräte lesen.',
  serverSees:
    'Wer diesen Server betreibt, sieht weiterhin, wer wem schreibt, wann, wie viel, und ob Dateien dabei sind.',
  encryptedFromStart:
    'Ab der ersten Nachricht ist es verschlüsselt, wenn alle Geräte von euch beiden das lesen können.',
  serverReads: 'Wer diesen Server betreibt, kann lesen, was hier geschrieben wird.',
  plainByServer: 'Dieser Server bietet es nicht an.',
  plainByYou:
    'Eines deiner Geräte kann verschlüsselte Nachrichten noch nicht lesen: Öffne Parley dort, oder melde es in den Einstellungen ab.',
  plainByOther: (name) =>
    `${name} hat ein Gerät, das verschlüsselte Nachrichten noch nicht lesen kann.`,
  plainByAge:
    'Die erste Nachricht entscheidet, und damals konnten nicht alle eure Geräte verschlüsseln. Dieses Gespräch bleibt, wie es ist.',

  encryptGroupNote:
    'Nur die Geräte der Mitglieder können lesen, was geschrieben wird und wie die Gruppe heißt. Gäste und Bots ohne Schlüssel können nicht mitmachen. Das lässt sich später nicht ändern.',
  noKeysYet: (name) => `${name} kann das erst lesen, wenn Parley dort einmal geöffnet wurde.`,
  botInTheWay: (name) => `${name} ist ein Bot, der verschlüsselte Gruppen nicht lesen kann.`,
  newMembersRead: 'Neue können lesen, was nach ihnen kommt: Die Gruppe ist verschlüsselt.',
  pictureIsSeen: 'Wer diesen Server betreibt, sieht das Bild.',
  noGuestsHere: 'Die Gruppe ist verschlüsselt. Dafür braucht man ein Konto.',

  askForwardOut: 'Dorthin weiterleiten, wo es nicht verschlüsselt ist?',
  askForwardOutMore: 'Wer diesen Server betreibt, kann es dort lesen.',
  reportSealedNote:
    'Wer diesen Server betreibt, liest es und diese eine Nachricht: Dein Gerät zeigt sie, mit dem Beweis, von wem sie ist.',
  encryptedDataNote:
    'Verschlüsselte Chats sind nicht dabei: Der Server kann sie nicht lesen. Dieses Gerät speichert sie, ohne ihre Dateien.',
  exportEncrypted: 'Verschlüsselte Chats speichern',
  lockedData: 'Verschlüsselte Chats sind nicht dabei, und dieses Gerät kann sie noch nicht lesen.',

  safetyNumber: 'Sicherheitsnummer',
  safetyNumberOf: (name) => `Sicherheitsnummer mit ${name}`,
  howToCompare: (name) =>
    `Vergleiche sie mit der, die ${name} sieht, nebeneinander oder am Telefon. Sind beide gleich, liest niemand mit.`,
  markCompared: 'Als verglichen markieren',
  youCompared: 'Du hast sie verglichen.',
  undo: 'Rückgängig',

  unlockTitle: 'Nachrichten hier lesen',
  unlockWhy: 'Auf diesem Gerät sind deine verschlüsselten Nachrichten noch zu.',
  codeOfThisDevice: 'Code dieses Geräts',
  linkSteps:
    'Öffne auf einem Gerät, das du schon benutzt, die Einstellungen, dann Verschlüsselung, und gib diesen Code ein:',
  waitingForDevice: 'Wartet auf dein anderes Gerät…',
  useRecoveryCode: 'Wiederherstellungscode eingeben',
  recoveryCodeHint: '24 Buchstaben und Ziffern. Leerzeichen und kleine Buchstaben sind egal.',
  wrongRecoveryCode:
    'Das ist nicht dein Wiederherstellungscode. Vergleiche ihn Zeichen für Zeichen.',
  beginAnew: 'Neu anfangen',
  askBeginAnew: 'Neu anfangen, ohne alles von vorher?',
  askBeginAnewMore:
    'Was bisher verschlüsselt wurde, bleibt auf diesem Gerät für immer zu. Denen, mit denen du schreibst, wird gesagt, dass sich deine Sicherheitsnummer geändert hat, und deine anderen Geräte müssen neu hereingelassen werden.',
  later: 'Später',
  oneMoment: 'Einen Moment…',

  aboutEncryption:
    'Neue Chats zu zweit sind Ende-zu-Ende-verschlüsselt, Gruppen, wenn man es beim Gründen wählt. Das ist neu, und niemand Unabhängiges hat es bisher geprüft.',
  recoveryMissing:
    'Verlierst du alle deine Geräte, bringt nichts anderes deine verschlüsselten Nachrichten zurück.',
  recoveryThere: 'Du hast einen. Machst du einen neuen, gilt der alte nicht mehr.',
  makeRecoveryCode: 'Wiederherstellungscode machen',
  makeNewCode: 'Neuen Code machen',
  recoveryOnce:
    'Er wird nur dieses eine Mal gezeigt. Bewahre ihn auf, wo sonst niemand hinsieht: Wer ihn und dein Passwort hat, liest alles.',
  recoveryOf: (username, server) =>
    `Wiederherstellungscode für Parley, von ${username} bei ${server}`,
  recoveryUse: 'Melde dich auf einem neuen Gerät an und wähle „Wiederherstellungscode eingeben“.',
  print: 'Drucken',
  letIn: 'Ein anderes Gerät hereinlassen',
  codeOfNewDevice: 'Code, den das neue Gerät zeigt',
  letInNote: 'Gib nur einen Code ein, den du auf einem eigenen Gerät siehst: Es wird alles lesen.',
  letItIn: 'Hereinlassen',
  deviceIsIn: 'Es ist dabei und liest deine verschlüsselten Nachrichten.',
  noSuchDevice: 'Keines deiner Geräte zeigt diesen Code. Vergleiche ihn Zeichen für Zeichen.',
  changingKeys: 'Deine Schlüssel werden gewechselt…',
  keysChanged:
    'Deine Schlüssel sind gewechselt: Was ab jetzt geschrieben wird, bleibt dort verschlossen.',
  keysNotChanged: 'Deine Schlüssel sind noch nicht gewechselt.',
  codeEnded: 'Dein Wiederherstellungscode gilt nicht mehr.',
};
