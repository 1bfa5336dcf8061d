/** All German UI strings. */
import { deAccount } from './de-account.ts';
import { deComposer } from './de-composer.ts';
import { deWriting } from './de-writing.ts';
import { deCalls } from './de-calls.ts';
import { deChannels } from './de-channels.ts';
import { deEncryption } from './de-encryption.ts';
import { deMessages } from './de-messages.ts';
import { deNotifications } from './de-notifications.ts';
import { deUsers } from './de-users.ts';
import { deUserData } from './de-user-data.ts';
import { deThreads } from './de-threads.ts';
import { deAssistant } from './de-assistant.ts';
import { deSearch } from './de-search.ts';
import { deProfiles } from './de-profiles.ts';
import { dePrivacy } from './de-privacy.ts';
import { deSettings } from './de-settings.ts';
import { deSetup } from './de-setup.ts';
import type { Strings } from './strings.ts';

const pluralize = (count: number, one: string, more: string): string =>
  `${count} ${count === 1 ? one : more}`;
const formatList = (names: readonly string[]): string =>
  names.length < 2 ? (names[0] ?? '') : `${names.slice(0, -1).join(', ')} und ${names.at(-1)}`;
/** Lists names as grammatical objects, where "du" takes a different form. */
const formatObjectList = (names: readonly string[]): string =>
  formatList(names.map((name) => (name === 'du' ? 'dich' : name)));
const conjugate = (
  who: readonly string[],
  forms: { du: string; one: string; more: string },
): string => (who.length > 1 ? forms.more : who[0] === 'du' ? forms.du : forms.one);
const conjugateHaben = (by: string): string => (by === 'du' ? 'hast' : 'hat');

export const de: Strings = {
  ...deAccount,
  ...deComposer,
  ...deWriting,
  ...deCalls,
  ...deChannels,
  ...deEncryption,
  ...deMessages,
  ...deNotifications,
  ...deUsers,
  ...deUserData,
  ...deThreads,
  assistant: deAssistant,
  ...deSearch,
  profile: deProfiles,
  ...dePrivacy,
  ...deSettings,
  ...deSetup,
  views: {
    chats: 'Chats',
    channels: 'Channels',
    threads: 'Threads',
    activity: 'Aktivität',
    later: 'Später',
    unread: 'Ungelesen',
    archive: 'Archivierte Chats',
  },
  sidebar: {
    sections: { starred: 'Favoriten', channels: 'Kanäle', direct: 'Direktnachrichten' },
    newDirect: 'Neue Direktnachricht',
    inCall: 'Anruf läuft',
    draft: 'Entwurf',
    ctrl: 'Strg',
    setStatus: 'Status festlegen',
    until: (time) => `bis ${time}`,
    star: 'Zu Favoriten hinzufügen',
    unstar: 'Aus Favoriten entfernen',
  },
  leaveOut: (name) => `${name} entfernen`,
  unblock: 'Nicht mehr blockieren',
  youBlock: 'Du hast diese Person blockiert.',
  encrypted: 'Ende-zu-Ende-verschlüsselt',
  waitingForMessage: 'Warten auf diese Nachricht',
  cannotDecrypt: 'Diese Nachricht ließ sich nicht entschlüsseln. Sie wurde erneut angefordert.',
  securedFromHere: 'Nachrichten ab hier sind Ende-zu-Ende-verschlüsselt',
  readersAdded: (who) =>
    `${formatList(who)} ${who.length > 1 ? 'können' : 'kann'} neue Nachrichten lesen`,
  showAllReaders: 'Alle Namen anzeigen',
  safetyChanged: (who) => {
    if (who.length === 1 && who[0] === 'du') return 'deine Sicherheitsnummer hat sich geändert';
    const others = formatList(who.map((name) => (name === 'du' ? 'dir' : name)));
    return who.length > 1
      ? `die Sicherheitsnummern von ${others} haben sich geändert`
      : `die Sicherheitsnummer von ${others} hat sich geändert`;
  },
  whySafetyChanged:
    'Das passiert, wenn jemand die Verschlüsselung zurücksetzt, etwa nach dem Verlust aller Geräte. Wenn du das nicht erwartet hast, vergleicht eure Sicherheitsnummern.',
  ownSafetyChanged: 'Deine Kontakte werden benachrichtigt.',
  compareSafety: 'Vergleichen',
  turnedOnEncryption: (who) =>
    `${who} ${who === 'du' ? 'hast' : 'hat'} die Ende-zu-Ende-Verschlüsselung aktiviert. Frühere Nachrichten sind nicht verschlüsselt.`,
  browserCannotEncrypt:
    'Dieser Browser kann nicht verschlüsseln. Öffne Parley über HTTPS in einem aktuellen Browser.',
  alreadyLinked: 'Dieses Gerät ist bereits verknüpft.',
  deviceWantsLink: (name) =>
    `${name || 'Ein neues Gerät'} möchte auf deine verschlüsselten Chats zugreifen.`,
  ignoreDevice: 'Ignorieren',
  reviewDevice: 'Prüfen',
  unlock: 'Gerät verknüpfen',
  unlocked: 'Du kannst deine verschlüsselten Nachrichten jetzt auf diesem Gerät lesen.',
  lockedHere: 'Dieses Gerät kann diese Nachrichten noch nicht lesen.',
  recoveryCode: 'Wiederherstellungsschlüssel',
  askRecovery: 'Wiederherstellungsschlüssel erstellen, falls du deine Geräte verlierst?',
  noThanks: 'Nein, danke',
  makeCode: 'Schlüssel erstellen',
  deletedUser: 'Gelöschtes Konto',
  accountDeleted: 'Dieses Konto wurde gelöscht.',
  emojiData: 'de',

  opening: 'Parley wird geöffnet',
  welcomeAboard: (name) => `Willkommen bei ${name}`,
  signInTitle: (name) => `Bei ${name} anmelden`,
  youAreFirst: 'Du bist die erste Person hier.',
  makeAccount: 'Erstelle ein Konto, um loszulegen.',
  awaited: 'Deine Nachrichten sind schon hier. Wähle ein Passwort.',
  setPassword: 'Passwort festlegen',
  havePassword: 'Du hast schon ein Passwort?',
  signIn: 'Anmelden',
  createAccount: 'Konto erstellen',
  createAnAccount: 'Konto erstellen',
  newHere: 'Neu hier?',
  haveAccount: 'Du hast schon ein Konto?',
  or: 'oder',
  signInWith: (provider) => `Mit ${provider} anmelden`,
  signInElsewhere: 'Mit Firmenkonto anmelden',
  providerAway:
    'Die Anmeldeseite deiner Firma ist nicht erreichbar. Versuche es gleich noch einmal.',
  linkNeeded:
    'Du brauchst eine Einladung. Öffne deinen Einladungslink und melde dich dann an. Ist er nicht mehr gültig, bitte um einen neuen.',
  forgotten: 'Passwort vergessen?',
  askAdminForReset:
    'Dieser Server kann keine E-Mails senden. Bitte deinen Admin, dein Passwort zurückzusetzen.',
  revealShort: 'Anzeigen',
  concealShort: 'Verbergen',
  showPassword: 'Passwort anzeigen',
  hidePassword: 'Passwort verbergen',
  usePasskey: 'Passkey verwenden',
  passkeyNeedsPassword:
    'Dein Passwort wurde geändert. Melde dich einmal damit an, bevor du den Passkey verwendest.',
  unknownPasskey: 'Zu diesem Passkey wurde kein Konto gefunden.',
  emailAddress: 'E-Mail-Adresse',
  emailOf: (domains) => `Verwende deine Adresse bei ${domains.join(' oder ')}.`,
  badEmail: 'Diese E-Mail-Adresse ist ungültig oder nicht erreichbar.',
  wrongDomain: 'Verwende eine E-Mail-Adresse einer zugelassenen Domain.',
  yourName: 'Dein Name',
  username: 'Benutzername',
  usernameNote: '3–50 Zeichen: a–z, 0–9, Punkt, Bindestrich, Unterstrich.',
  password: 'Passwort',
  passwordNote: 'Mindestens 8 Zeichen.',
  invitationCode: 'Einladungscode',
  invitationNote: 'Füge den Code oder Link von deinem Admin ein.',
  inviteOnlyNotice:
    'Für ein Konto auf diesem Server brauchst du einen Einladungscode von einem Admin.',
  typeCode: 'Gib deinen Einladungscode ein.',
  commonPassword:
    'Dieses Passwort ist leicht zu erraten. Wähle ein anderes, zum Beispiel mehrere zufällige Wörter.',
  typePassword: 'Gib dein Passwort ein.',
  badUsername: 'Verwende 3–50 Zeichen: a–z, 0–9, Punkt, Bindestrich, Unterstrich.',
  codeMissing: 'Die Registrierung ist nur mit Einladung möglich. Gib deinen Einladungscode ein.',
  codeUnknown: 'Diese Einladung ist ungültig oder wurde bereits verwendet. Bitte um eine neue.',
  originDenied: 'Der Server erlaubt keinen Zugriff über diese Adresse.',
  forOperator: (fix) => `Für deinen Admin: ${fix}.`,

  quietHarbour: 'Noch keine Chats',
  quietHarbourMore: (hasUsers) =>
    hasUsers
      ? 'Lade andere ein oder schreib jemandem, der schon hier ist.'
      : 'Lade andere ein, um zu chatten.',
  nothingOpen: 'Wähle einen Chat aus',
  nothingOpenMore: 'Öffne einen Chat aus der Liste oder starte einen neuen.',
  copyInvite: 'Einladungslink kopieren',
  thisComputerOnly:
    'Dieser Link funktioniert nur auf diesem Computer. Damit andere beitreten können, starte den Server mit PARLEY_HOST=0.0.0.0.',
  invitedOnly: 'Neue Benutzer brauchen eine Einladung von einem Admin.',
  adminCreatesAccounts: 'Die Registrierung ist geschlossen. Nur Admins können Konten erstellen.',
  createInvitation: 'Einladung erstellen',
  makeGroup: 'Gruppe erstellen',
  hereAlready: 'Personen, denen du schreiben kannst',
  write: 'Schreiben',
  writeTo: (name) => `${name} schreiben`,

  conversations: 'Unterhaltungen',
  newConversation: 'Neuer Chat',
  find: 'Suchen',
  findHint: 'Suchen',
  findPeople: 'Personen, Chats und Nachrichten suchen',
  searchChat: 'Diesen Chat durchsuchen',
  startCall: (video) => `${video ? 'Video' : 'Sprach'}anruf`,
  joinCall: 'Anruf beitreten',
  callUnavailable: 'Der Anruf ist fehlgeschlagen. Prüfe deine Verbindung und versuche es erneut.',
  endFinding: 'Suche beenden',
  show: 'Anzeigen',
  filters: {
    all: 'Alle',
    unread: 'Neu',
    groups: 'Gruppen',
    mentions: 'Erwähnt',
    archived: 'Archiv',
  },
  emptyLists: {
    all: 'Hier erscheinen deine Chats.',
    unread: 'Alles gelesen.',
    groups: 'Noch keine Gruppen.',
    mentions: 'Keine ungelesenen Erwähnungen.',
    archived: 'Keine archivierten Chats.',
  },
  draft: 'Entwurf:',
  noMessages: 'Noch keine Nachrichten',
  muted: 'Stummgeschaltet',
  pinned: 'Angeheftet',
  unread: 'ungelesen',
  calledYou: 'Du wurdest erwähnt',
  markedUnread: 'als ungelesen markiert',
  cannotLookUp: 'Die Personensuche ist gerade nicht verfügbar.',
  looking: 'Suche läuft…',

  conversationActions: 'Chatmenü',
  pin: 'Anheften',
  unpin: 'Lösen',
  mute: 'Stummschalten',
  muteShort: '8 Stunden stummschalten',
  unmute: 'Stummschaltung aufheben',
  archive: 'Archivieren',
  unarchive: 'Aus dem Archiv holen',
  markRead: 'Als gelesen markieren',
  markUnread: 'Als ungelesen markieren',

  group: 'Gruppe',
  notesToSelf: 'Notiz an mich',
  someone: 'Jemand',
  someoneInText: 'jemand',
  you: 'du',
  youName: 'Du',
  backToList: 'Zurück zu den Chats',
  details: 'Details',
  membersAndDetails: 'Mitglieder und Details',
  closeDetails: 'Details schließen',
  vanishing: 'Verschwindende Nachrichten',
  timerLocale: 'de',
  timerChanged: (by, time) =>
    `${by} ${conjugateHaben(by)} verschwindende Nachrichten ${time ? `auf ${time} gestellt` : 'ausgeschaltet'}`,
  remindMe: 'Erinnere mich',
  vanishingMessage: 'Verschwindende Nachricht',
  plaintextMessage: 'nicht Ende-zu-Ende-verschlüsselt',
  vanishes: 'verschwindet automatisch',
  people: (count) => pluralize(count, 'Person', 'Personen'),
  memberCount: (count) => `${count} ${count === 1 ? 'Mitglied' : 'Mitglieder'}`,
  online: (count) => `${count} online`,
  notOnServer: 'noch nicht synchronisiert',
  typing: (count) => (count > 1 ? `${count} Personen schreiben…` : 'schreibt…'),
  isTyping: (name) => `${name} schreibt…`,
  messagesWith: (title) => `Nachrichten mit ${title}`,
  writeFirst: 'Noch keine Nachrichten. Sag Hallo!',
  firstDecides: 'Wenn du jetzt schreibst, wird dieser Chat nicht verschlüsselt.',
  ownDeviceInTheWay:
    'Um ihn zu verschlüsseln, öffne Parley zuerst auf all deinen Geräten oder melde sie ab.',
  deviceInTheWay: (name) =>
    `Um ihn zu verschlüsseln, warte, bis ${name} Parley auf allen Geräten geöffnet hat.`,
  newMessages: (count) =>
    count > 0 ? pluralize(count, 'neue Nachricht', 'neue Nachrichten') : 'Neue Nachrichten',
  newMark: 'Neu',
  notSentYet: (count) => (count === 1 ? 'Noch nicht gesendet' : `${count} noch nicht gesendet`),
  notLoaded: (count) => pluralize(count, 'Nachricht nicht geladen', 'Nachrichten nicht geladen'),
  showEarlier: (count) =>
    `${pluralize(count, 'frühere Nachricht', 'frühere Nachrichten')} anzeigen`,
  loading: 'Wird geladen…',
  olderUnavailable: 'Ältere Nachrichten sind vorübergehend nicht verfügbar.',
  olderFailed: 'Ältere Nachrichten konnten nicht geladen werden.',
  toNewest: (below) => `${below > 0 ? `${below} weiter unten. ` : ''}Zur neuesten Nachricht`,
  arrived: (count, last) => `${count} neue Nachrichten. Die letzte: ${last}`,
  edited: 'bearbeitet',
  messageDeleted: 'Nachricht gelöscht',
  brokenMessage: 'Diese Nachricht kann nicht angezeigt werden',
  unknownMessage: 'Diese Nachricht wird in dieser Version nicht unterstützt',

  made: (by, name, isChannel) =>
    name === ''
      ? `${by} ${conjugateHaben(by)} diesen Chat erstellt`
      : `${by} ${conjugateHaben(by)} ${isChannel ? 'den Kanal' : 'die Gruppe'} „${name}“ erstellt`,
  groupCreated: (isChannel) => `Dieser ${isChannel ? 'Kanal' : 'Chat'} wurde erstellt`,
  renamed: (name, isChannel) => `${isChannel ? 'Der Kanal' : 'Die Gruppe'} heißt jetzt „${name}“`,
  groupChanged: (field, isChannel) => {
    const group = isChannel ? 'Kanal' : 'Gruppen';
    const chat = isChannel ? 'Kanal' : 'Chat';
    if (field === 'description') return `Die ${group}beschreibung wurde geändert`;
    if (field === 'pictureMediaId') return `Das ${group}bild wurde geändert`;
    if (field === 'closed') return `Dieser ${chat} wurde geschlossen`;
    return `Die ${chat}einstellungen wurden geändert`;
  },
  more: (count) => `${count} weitere`,
  added: (by, who) =>
    by === ''
      ? `${formatList(who)} ${conjugate(who, { du: 'wurdest', one: 'wurde', more: 'wurden' })} hinzugefügt`
      : `${by} ${conjugateHaben(by)} ${formatObjectList(who)} hinzugefügt`,
  joined: (who) =>
    `${formatList(who)} ${conjugate(who, { du: 'bist', one: 'ist', more: 'sind' })} beigetreten`,
  left: (who) =>
    `${formatList(who)} ${conjugate(who, { du: 'bist', one: 'ist', more: 'sind' })} ausgetreten`,
  removed: (by, who) =>
    by === ''
      ? `${formatList(who)} ${conjugate(who, { du: 'wurdest', one: 'wurde', more: 'wurden' })} entfernt`
      : `${by} ${conjugateHaben(by)} ${formatObjectList(who)} entfernt`,
  roleGiven: (who, role) =>
    `${formatList(who)} ${conjugate(who, { du: 'hast', one: 'hat', more: 'haben' })} jetzt die Rolle ${de.roles[role]}`,

  messageActions: 'Nachrichtenaktionen',
  react: 'Reagieren',
  otherReaction: 'Weitere Reaktionen',
  reactions: 'Reaktionen',
  whoReacted: 'Reaktionen anzeigen',
  reply: 'Antworten',
  forward: 'Weiterleiten',
  forwarded: 'Weitergeleitet',
  forwardDisappearing: 'Diese Nachricht verschwindet. Die weitergeleitete Kopie bleibt erhalten.',
  forwardedTo: 'Weitergeleitet.',
  pinMessage: 'Für alle anheften',
  unpinMessage: 'Lösen',
  pinnedMessages: (count) =>
    count === 1 ? 'Angeheftete Nachricht' : `${count} angeheftete Nachrichten`,
  copy: 'Kopieren',
  copyMessageLink: 'Link kopieren',
  copyText: 'Text kopieren',
  edit: 'Bearbeiten',
  delete: 'Löschen',
  deleteKey: 'Entf',
  askDelete: 'Diese Nachricht löschen?',
  deleteFor: { all: 'Für alle löschen', me: 'Für mich löschen' },
  deleteForMore: {
    all: 'Der Inhalt wird gelöscht. Im Chat bleibt ein Platzhalter.',
    me: 'Sie wird von all deinen Geräten entfernt. Andere sehen sie weiterhin.',
  },
  keep: 'Abbrechen',
  remove: 'Entfernen',
  discard: 'Verwerfen',
  retry: 'Wiederholen',
  doNotSend: 'Nicht senden',
  sendAgain: 'Erneut senden',
  tryAgain: 'Erneut versuchen',
  mutedByModerator: (until) => `Du wurdest bis ${until} stummgeschaltet.`,
  bannedOrBlocked:
    'Blockierte oder für diese Gruppe gesperrte Personen kannst du nicht hinzufügen.',
  notSent: 'Nicht gesendet.',
  lostByServer: 'Der Server hat diese Nachricht verloren.',
  notChanged: 'Änderung nicht gespeichert.',
  copied: 'Kopiert.',
  notCopied: 'Kopieren fehlgeschlagen. Markiere den Text und kopiere ihn manuell.',
  states: {
    SENDING: 'wird gesendet',
    SENT: 'gesendet',
    STORED: 'gesendet',
    DELIVERED: 'zugestellt',
    READ: 'gelesen',
    FAILED: 'nicht gesendet',
  },
  stateLines: {
    STORED: 'Gesendet, noch nicht zugestellt',
    DELIVERED: 'Zugestellt',
    READ: 'Gelesen',
  },
  readBy: (count) => `Von ${count} gelesen`,
  readByNobody: 'Noch nicht gelesen',
  otherReceipts: (delivered, waiting) =>
    (delivered > 0 ? `, an ${delivered} zugestellt` : '') +
    (waiting > 0 ? `, ${waiting} ausstehend` : ''),
  whoHasIt: 'Zustelldetails',
  ifLate: 'Nachrichten-ID für die Fehlersuche:',
  sentAt: (time) => `Gesendet: ${time}`,
  waitedUntil: (written, sent) =>
    `Geschrieben: ${written}. Auf dem Gerät zwischengespeichert, dann gesendet: ${sent}.`,
  readTitle: 'Gelesen',
  deliveredTitle: 'Zugestellt',
  waitingTitle: 'Noch nicht zugestellt',

  message: 'Nachricht',
  messageTo: (title) => `Nachricht an ${title}`,
  send: 'Senden',
  save: 'Speichern',
  cancel: 'Abbrechen',
  editing: 'Nachricht bearbeiten',
  replyTo: (name) => `Antwort an ${name}`,
  replyToYourself: 'Antwort an dich selbst',
  noReply: 'Antwort abbrechen',
  mentionWhom: 'Person erwähnen',
  askWhat: 'Befehle',
  bot: 'Bot',
  onlyToBot: 'nur an den Bot',
  emoji: 'Emoji',
  findEmoji: 'Emoji suchen',
  noEmoji: 'Kein Emoji gefunden.',
  length: (count, max) => `${count} von ${max} Zeichen`,
  tooLongToKeep:
    'Dieser Entwurf ist zu lang zum Speichern und geht verloren, wenn du die Seite schließt.',
  keptToCopy: 'Du kannst deinen Entwurf noch kopieren.',
  groupNotMade: 'Die Gruppe konnte nicht erstellt werden.',
  notAMember: 'Du bist nicht mehr Mitglied dieses Chats.',
  groupClosed: 'Diese Gruppe ist geschlossen.',
  onlyAdminsWrite: 'Nur Admins können Nachrichten senden.',

  addFiles: 'Dateien anhängen',
  filesToSend: 'Dateien zum Senden',
  sendAsFile: 'Als Datei senden',
  sendAsFileHint: 'Originalqualität, samt Standortdaten',
  folderDropped: 'Ordner lassen sich nicht senden, nur einzelne Dateien oder eine ZIP-Datei.',
  photo: 'Foto',
  video: 'Video',
  sound: 'Audio',
  file: 'Datei',
  voiceMessage: 'Sprachnachricht',
  speak: 'Sprachnachricht aufnehmen',
  recording: 'Aufnahme',
  takePhoto: 'Foto aufnehmen',
  noCamera: 'Kein Zugriff auf die Kamera.',
  noMicrophone: 'Kein Zugriff auf das Mikrofon.',
  play: 'Abspielen',
  pause: 'Pause',
  playbackSpeed: 'Wiedergabetempo',
  uploading: 'Datei wird hochgeladen',
  fileNotLoaded: 'Datei konnte nicht geladen werden.',
  saveFile: 'Speichern',
  photoBefore: 'Vorheriges Foto',
  photoPosition: (position, count) => `${position} von ${count}`,
  photoAfter: 'Nächstes Foto',
  choosePicture: 'Bild auswählen',
  removePicture: 'Entfernen',
  savingPicture: 'Bild wird gespeichert…',
  linkCard: 'Linkvorschau',
  noLinkCard: 'Linkvorschau entfernen',

  settings: 'Einstellungen',
  close: 'Schließen',
  back: 'Zurück',
  screenNotLoaded: 'Dieser Teil der Seite konnte nicht geladen werden.',
  reload: 'Seite neu laden',
  there: { online: 'online', away: 'abwesend', busy: 'beschäftigt' },
  notifications: 'Benachrichtigungen',
  askNotifications: 'Bei neuen Nachrichten benachrichtigen?',
  turnOn: 'Aktivieren',
  notNow: 'Nicht jetzt',
  lastSeen: (when) => `Zuletzt gesehen: ${when}`,

  useHere: 'Hier verwenden',
  otherTab: 'Parley ist in einem anderen Tab geöffnet.',
  keepsNothing:
    'Der Browserspeicher ist nicht verfügbar. Ungesendete Nachrichten gehen verloren, wenn du die Seite schließt.',
  offline: (waiting) =>
    waiting === 0
      ? 'Offline'
      : `Offline. ${pluralize(waiting, 'Nachricht wird', 'Nachrichten werden')} gesendet, sobald du online bist.`,
  blocked: 'Offline: Die Live-Verbindung wird blockiert.',
  webSocketsStopped: 'Möglicherweise blockiert ein Proxy oder eine Firewall WebSockets.',
  notConnected: 'Nicht verbunden.',
  catchingUp: 'Wird synchronisiert…',
  partlyUnavailable: 'Einige Chats sind vorübergehend nicht verfügbar. Neuer Versuch läuft…',
  readOnly: 'Vorübergehend nur Lesezugriff.',

  reasons: {
    LOGIN_FAILED: 'Benutzername oder Passwort ist falsch.',
    USERNAME_TAKEN: 'Dieser Benutzername ist vergeben. Wenn er dir gehört, melde dich an.',
    WEAK_PASSWORD: 'Wähle ein stärkeres Passwort (8–128 Zeichen).',
    SIGNUP_CLOSED: 'Die Registrierung ist auf diesem Server deaktiviert.',
    NOT_ADMITTED: 'Dein Konto hat keinen Zugriff auf diesen Server.',
    STEP_EXPIRED: 'Diese Anfrage ist abgelaufen oder bereits abgeschlossen. Beginne von vorn.',
    CODE_WRONG: 'Dieser Code ist falsch oder wurde bereits verwendet.',
    STEP_UP_REQUIRED: 'Melde dich auf diesem Gerät erneut an, um fortzufahren.',
    RATE_LIMITED: 'Zu viele Versuche. Versuche es in einer Minute erneut.',
    SHARD_UNAVAILABLE:
      'Einige Chats sind vorübergehend nicht verfügbar. Versuche es später noch einmal.',
    OVERLOADED: 'Der Server ist ausgelastet. Versuche es gleich noch einmal.',
    BACKEND_UNAVAILABLE: 'Der Server ist nicht erreichbar. Versuche es gleich noch einmal.',
    SESSION_REVOKED: 'Dieses Gerät wurde abgemeldet.',
    WIPE_FAILED:
      'Du bist abgemeldet, aber deine Nachrichten sind vielleicht noch in diesem Browser. Lösche die Websitedaten, um sie zu entfernen.',
    REFRESH_REUSED: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    TOKEN_EXPIRED: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    TOKEN_INVALID: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    DEVICE_UNKNOWN: 'Dieses Gerät wurde entfernt. Melde dich neu an.',
    ACCOUNT_SUSPENDED: 'Dieses Konto ist gesperrt.',
    BAD_FIELD: 'Eine der Eingaben ist ungültig.',
    BAD_TEXT: 'Der Text ist leer, zu lang oder enthält ungültige Zeichen.',
    PAYLOAD_TOO_LARGE: 'Das ist zu groß zum Senden.',
    QUOTA_EXCEEDED: 'Nicht genug Speicherplatz auf dem Server.',
    MEDIA_TYPE: 'Dieser Dateityp ist nicht erlaubt.',
    MEDIA_UNKNOWN: 'Diese Datei ist nicht mehr verfügbar.',
    CORRUPT_ENTRY: 'Die Datei ist beschädigt.',
    NOT_A_MEMBER: 'Du bist nicht mehr Mitglied dieses Chats.',
    CONVERSATION_UNKNOWN: 'Chat nicht gefunden.',
    CONVERSATION_CLOSED: 'Diese Gruppe ist geschlossen.',
    ROLE_REQUIRED: 'Dazu fehlt dir die Berechtigung.',
    BLOCKED: 'Nachrichten zwischen dir und dieser Person sind blockiert.',
    GROUP_FULL: 'Diese Gruppe ist voll.',
    INVITE_UNKNOWN: 'Dieser Link ist ungültig oder wurde widerrufen.',
    INVITE_EXPIRED: 'Dieser Link ist abgelaufen. Bitte um einen neuen.',
    SLOW_MODE: 'Der langsame Modus ist aktiv. Warte kurz, bevor du wieder schreibst.',
    LAST_OWNER: 'Eine Gruppe braucht einen Inhaber. Ernenne zuerst eine andere Person.',
    USER_UNKNOWN: 'Benutzer nicht gefunden.',
    MESSAGE_UNKNOWN:
      'Diese Nachricht ist noch nicht geladen. Scrolle zu ihr und versuche es erneut.',
    TARGET_DELETED: 'Die Nachricht wurde inzwischen gelöscht.',
    EDIT_WINDOW_PASSED: 'Diese Nachricht kann nicht mehr bearbeitet werden.',
    DEADLINE: 'Konnte nicht innerhalb von 24 Stunden zugestellt werden.',
    CANCELED: 'Abgebrochen.',
    COMMIT_UNKNOWN: 'Der Versand konnte nicht bestätigt werden.',
    ORIGIN_DENIED:
      'Der Server erlaubt keinen Zugriff über diese Adresse. Bitte deinen Admin, PARLEY_PUBLIC_URL zu setzen.',
    CLIENT_TOO_OLD: 'Diese Seite ist veraltet. Lade sie neu.',
    PROTOCOL_UNSUPPORTED: 'Diese Seite passt nicht zur Serverversion. Lade sie neu.',
    MESSAGE_REFUSED: 'Diese Nachricht ist auf diesem Server nicht erlaubt.',
    KEYS_EXHAUSTED: 'Jemand in diesem Chat muss erst Parley öffnen, um das lesen zu können.',
    ENCRYPTION_MISMATCH:
      'Dieser Chat ist verschlüsselt, aber nicht alle können die Verschlüsselung nutzen.',
    FEATURE_DISABLED: 'Diese Funktion ist auf diesem Server deaktiviert.',
  },
  chatReasons: {},
  browserTooOld:
    'Dieser Browser ist zu alt für Parley. Aktualisiere auf Chrome oder Edge 120, Firefox 125, Safari 17 oder neuer.',
  renderFailed: 'Parley konnte diese Seite nicht anzeigen.',
  reloadPage: 'Neu laden',
  otherwise: 'Etwas ist schiefgelaufen. Versuche es erneut.',
};
