/** German strings for end-to-end encryption. */
import type { enEncryption } from './en-encryption.ts';

export const deEncryption: typeof enEncryption = {
  encryption: 'Verschlüsselung',
  notEncrypted: 'Nicht Ende-zu-Ende-verschlüsselt',
  twoRead: (name) => `Nur du und ${name} könnt diese Nachrichten lesen.`,
  membersRead: 'Nur Mitglieder können diese Nachrichten lesen.',
  onlyYouRead: 'Nur du kannst diese Nachrichten lesen.',
  serverSees:
    'Dein Server-Admin sieht weiterhin, wem du wann schreibst, wie groß deine Nachrichten sind und ob sie Anhänge haben.',
  searchReachesServer:
    'Verschlüsselte Nachrichten werden auf diesem Gerät durchsucht. Deine Suchbegriffe gehen trotzdem an den Server, um Personen und unverschlüsselte Nachrichten zu finden.',
  turnOnEncryption: 'Verschlüsselung aktivieren',
  askEncrypt: 'Ende-zu-Ende-Verschlüsselung aktivieren?',
  askEncryptMore:
    'Neue Nachrichten sind dann nur auf verknüpften Geräten der Mitglieder lesbar und haben keine Linkvorschau. Frühere Nachrichten bleiben, wie sie sind. Das lässt sich nicht rückgängig machen.',
  linkToEncrypt: 'Verknüpfe zuerst dieses Gerät unter Einstellungen → Verschlüsselung.',
  lockoutUnlinked: (name: string) =>
    `${name} nutzt ein nicht verknüpftes Gerät. Lesen und Antworten geht dort erst nach dem Verknüpfen oder dem Zurücksetzen der Verschlüsselung.`,
  lockoutStranded: (name: string) =>
    `${name} könnte ausgesperrt werden, weil kein angemeldetes Gerät die Schlüssel hat. Bitte die Person, zuerst Einstellungen → Verschlüsselung zu öffnen.`,
  lockoutOthers: (count: number) =>
    count === 1
      ? 'Ein weiteres Mitglied kann betroffen sein.'
      : `${count} weitere Mitglieder können betroffen sein.`,
  lockoutUnknown: 'Es ließ sich nicht prüfen, ob alle verschlüsselte Nachrichten lesen können.',
  askEncryptGroup: 'Gäste und Webhooks werden nicht unterstützt.',
  adminsCanEncrypt: 'Admins dieses Chats können die Verschlüsselung aktivieren.',
  memberHasNoKeys: (name) =>
    `${name} hat noch keine Schlüssel. Bitte die Person, Parley zu öffnen, und versuche es dann erneut.`,
  removeGuestFirst: (name) =>
    `${name} ist ein Gast, und Gäste können nicht verschlüsseln. Entferne zuerst alle Gäste.`,
  removeBotFirst: (name) =>
    `${name} ist ein Bot, der keine verschlüsselten Nachrichten lesen kann. Entferne ihn zuerst.`,
  tooLargeToEncrypt: (max) =>
    `Dieser Chat ist zu groß. Ein verschlüsselter Chat kann höchstens ${max} Mitglieder haben.`,
  encryptedFromStart:
    'Dieser Chat wird ab der ersten Nachricht verschlüsselt, wenn alle eure Geräte das unterstützen.',
  serverReads: 'Dein Server-Admin kann die Nachrichten in diesem Chat lesen.',
  plainByServer: 'Auf diesem Server ist keine Verschlüsselung verfügbar.',
  plainByYou:
    'Eines deiner Geräte kann noch keine verschlüsselten Nachrichten lesen. Öffne Parley dort oder melde es in den Einstellungen ab.',
  plainByOther: (name) =>
    `${name} hat ein Gerät, das verschlüsselte Nachrichten noch nicht lesen kann.`,
  plainByAge: 'Dieser Chat hat ohne Verschlüsselung begonnen.',

  unlistedReader:
    'Kann neue Nachrichten lesen, steht aber nicht auf der Mitgliederliste des Servers.',
  formerReaders: 'Ehemalige Mitglieder, die frühere Nachrichten lesen konnten',
  encryptGroupNote:
    'Nur Mitglieder sehen den Namen und die Nachrichten. Gäste und Bots ohne Schlüssel können nicht beitreten. Das lässt sich später nicht ändern.',
  noKeysYet: (name) =>
    `${name} muss erst Parley öffnen, um verschlüsselte Nachrichten lesen zu können.`,
  botInTheWay: (name) => `${name} ist ein Bot, der keine verschlüsselten Nachrichten lesen kann.`,
  newMembersRead:
    'Dieser Chat ist verschlüsselt. Neue Mitglieder sehen daher keine früheren Nachrichten.',
  pictureIsSeen: 'Dein Server-Admin kann dieses Bild sehen.',
  guestLinkRequired: 'Du brauchst ein Konto, um mit diesem Link beizutreten.',
  noGuestsHere: 'Du brauchst ein Konto, um diesem verschlüsselten Chat beizutreten.',

  askForwardOut: 'An einen unverschlüsselten Chat weiterleiten?',
  askForwardOutMore: 'Dein Server-Admin kann die Nachricht dort lesen.',
  encryptedDataNote:
    'Der Export enthält keine verschlüsselten Chats, weil der Server sie nicht lesen kann. Du kannst sie auf diesem Gerät ohne Anhänge speichern.',
  exportEncrypted: 'Verschlüsselte Chats speichern',
  lockedData:
    'Der Export enthält keine verschlüsselten Chats, und dieses Gerät kann sie noch nicht lesen.',

  safetyNumber: 'Sicherheitsnummer',
  safetyNumberOf: (name) => `Sicherheitsnummer mit ${name}`,
  howToCompare: (name) =>
    `Vergleiche diese Nummer persönlich oder am Telefon mit der, die ${name} sieht. Stimmen beide überein, ist euer Chat sicher.`,
  markCompared: 'Als verifiziert markieren',
  youCompared: 'Als verifiziert markiert.',
  undo: 'Rückgängig',

  unlockTitle: 'Dieses Gerät verknüpfen',
  unlockWhy: 'Dieses Gerät muss verknüpft werden, bevor es verschlüsselte Chats nutzen kann.',
  codeOfThisDevice: 'Code dieses Geräts',
  linkSteps:
    'Oder öffne auf deinem anderen Gerät Einstellungen → Verschlüsselung → Gerät verknüpfen und gib diesen Code ein:',
  waitingForDevice: 'Warten auf dein anderes Gerät…',
  noLinkedDevice:
    'Du bist auf allen verknüpften Geräten abgemeldet. Wenn auf einem davon nur die Sitzung abgelaufen ist, melde dich dort wieder an, um dieses Gerät zu verknüpfen.',
  resetWithoutCode:
    'Du hast keinen Wiederherstellungsschlüssel. Wenn du kein verknüpftes Gerät nutzen kannst, setze die Verschlüsselung zurück, um neue Nachrichten zu lesen. Frühere verschlüsselte Nachrichten lassen sich nicht wiederherstellen.',
  useRecoveryCode: 'Wiederherstellungsschlüssel eingeben',
  recoveryCodeHint:
    '24 Buchstaben und Ziffern. Leerzeichen sowie Groß- und Kleinschreibung spielen keine Rolle.',
  wrongRecoveryCode: 'Falscher Wiederherstellungsschlüssel. Prüfe ihn und versuche es erneut.',
  beginAnew: 'Verschlüsselung zurücksetzen',
  askBeginAnew: 'Verschlüsselung zurücksetzen?',
  askBeginAnewMore:
    'Du verlierst auf diesem Gerät dauerhaft den Zugriff auf deine bisherigen verschlüsselten Nachrichten. Deine Kontakte sehen, dass sich deine Sicherheitsnummer geändert hat, und du musst deine anderen Geräte erneut verknüpfen.',
  later: 'Später',

  aboutEncryption:
    'Du kannst die Ende-zu-Ende-Verschlüsselung in den Details eines Chats aktivieren. Sie ist in der Betaphase und wurde noch nicht unabhängig geprüft.',
  recoveryMissing:
    'Wenn du alle Geräte verlierst, brauchst du einen Wiederherstellungsschlüssel, um deine verschlüsselten Nachrichten wiederherzustellen.',
  recoveryThere:
    'Du hast einen Wiederherstellungsschlüssel. Wenn du einen neuen erstellst, wird der alte ungültig.',
  makeRecoveryCode: 'Wiederherstellungsschlüssel erstellen',
  makeNewCode: 'Neuen Wiederherstellungsschlüssel erstellen',
  recoveryOnce:
    'Dieser Schlüssel wird nur einmal angezeigt. Bewahre ihn sicher auf: Mit ihm und deinem Passwort lassen sich deine verschlüsselten Nachrichten lesen.',
  recoveryOf: (username, server) =>
    `Parley-Wiederherstellungsschlüssel für ${username} auf ${server}`,
  recoveryUse:
    'Melde dich auf einem neuen Gerät an und wähle „Wiederherstellungsschlüssel eingeben“.',
  print: 'Drucken',
  letIn: 'Gerät verknüpfen',
  linkQrCode: 'QR-Code zum Verknüpfen eines Geräts',
  scanWithExisting: 'Scanne diesen QR-Code mit einem Gerät, auf dem du Parley schon nutzt.',
  scanWithNew: 'Scanne diesen QR-Code mit der Kamera des neuen Geräts und melde dich dort an.',
  askScanned: 'Hast du diesen Code von deinem eigenen Gerät gescannt?',
  askScannedMore:
    'Brich ab, wenn dir jemand diesen Link geschickt hat. Die Person könnte sonst deine verschlüsselten Nachrichten lesen.',
  continueLinking: 'Weiter',
  approveOnOtherDevice: 'Bestätige dieses Gerät dort, wo der QR-Code angezeigt wird.',
  askApprove: (name) => `„${name}“ verknüpfen?`,
  askApproveMore:
    'Es kann danach alle deine verschlüsselten Chats lesen. Fahre nur fort, wenn es dein Gerät ist und du es vor dir hast.',
  noWaitingDevice:
    'Kein Gerät wartet darauf, mit diesem Code verknüpft zu werden. Prüfe, ob beide Geräte dasselbe Konto nutzen, und scanne erneut.',
  cannotApproveHere:
    'Dieser Browser ist nicht verknüpft und kann kein anderes Gerät bestätigen. Öffne auf einem verknüpften Gerät Einstellungen → Verschlüsselung → Gerät verknüpfen und gib diesen Code ein:',
  otherDevices: 'Weitere Geräte',
  otherDevicesNote:
    'Jedes Gerät muss einmal verknüpft werden, bevor es deine verschlüsselten Chats lesen kann.',
  askSignOutEndsCode: 'Abmelden und Wiederherstellungsschlüssel ungültig machen?',
  askSignOutEndsCodeMore:
    'Wenn du ein anderes Gerät abmeldest, ändern sich deine Schlüssel, und dein Wiederherstellungsschlüssel wird ungültig. Du kannst gleich danach einen neuen erstellen.',
  askSignOutLosesKeys: 'Abmelden und verschlüsselte Nachrichten verlieren?',
  askSignOutLosesKeysMore:
    'Beim Abmelden werden deine Schlüssel, Entwürfe und ungesendeten Nachrichten von diesem Gerät gelöscht. Ohne Wiederherstellungsschlüssel oder ein anderes verknüpftes Gerät kannst du deine verschlüsselten Nachrichten nie wieder lesen.',
  signOutAnyway: 'Trotzdem abmelden',
  linkAgain:
    'Um hier wieder verschlüsselte Chats zu lesen, brauchst du ein anderes verknüpftes Gerät oder deinen Wiederherstellungsschlüssel.',
  codeOfNewDevice: 'Oder gib den Code des neuen Geräts ein',
  enterOrScanCode:
    'Wenn du das warst, gib den Code ein, den das Gerät anzeigt, oder scanne seinen QR-Code mit deiner Kamera. Wenn nicht, ändere dein Passwort.',
  codeFromDevice: 'Code des neuen Geräts',
  letInNote:
    'Gib nur den Code eines eigenen Geräts ein. Es kann danach alle deine verschlüsselten Chats lesen.',
  letItIn: 'Verknüpfen',
  deviceIsIn: 'Gerät verknüpft.',
  noSuchDevice: 'Dieser Code passt zu keinem deiner Geräte. Prüfe ihn und versuche es erneut.',
  signedOutWithKeys: 'Abgemeldet. Hat möglicherweise noch deine Schlüssel.',
  signedOutWithKeysNote:
    'Ein abgemeldetes Gerät kann deine Schlüssel noch haben, wenn du dich nicht direkt darauf abgemeldet hast. Entferne Geräte, die du nicht mehr hast.',
  removeKeyHolder: 'Entfernen',
  removeKeyHolderNamed: (name) => `${name} entfernen`,
  otherDevicesRemoved:
    'Deine Schlüssel wurden erneuert. Verknüpfe deine anderen Geräte erneut, um dort verschlüsselte Chats zu lesen.',
  changingKeys: 'Deine Schlüssel werden erneuert…',
  keysChanged:
    'Deine Schlüssel wurden erneuert. Entfernte Geräte können neue Nachrichten nicht lesen.',
  keysNotChanged: 'Deine Schlüssel wurden noch nicht erneuert.',
  codeEnded: 'Dein Wiederherstellungsschlüssel gilt nicht mehr.',
  passwordEndsCode:
    'Mit dem Passwort ändern sich auch deine Schlüssel, und dein Wiederherstellungsschlüssel wird ungültig. Du kannst gleich danach einen neuen erstellen.',
};
