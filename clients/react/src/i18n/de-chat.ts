/** German strings for the list, the timeline and the composer. */
import type { enChat } from './en-chat.ts';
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

export const deChat: typeof enChat = {
  report: 'Melden',
  backToList: 'Zurück zu den Chats',
  roles: { owner: 'Inhaber', admin: 'Admin', member: 'Mitglied', guest: 'Gast' },
  signInToChat: 'Melde dich an, um zu chatten.',
  problems: {
    offline: 'Du bist offline, oder der Chat ist gerade nicht verfügbar.',
    unreachable: 'Der Chat-Server ist nicht erreichbar.',
    'wrong-url': 'Unter der eingestellten Adresse gibt es keinen Chat-Server.',
    origin: 'Der Chat-Server lässt diese Website nicht zu.',
    token: 'Deine Chat-Anmeldung ist abgelaufen oder ungültig.',
    'token-provider': 'Die Anmeldung beim Chat ist fehlgeschlagen.',
    'signed-out': 'Du bist vom Chat abgemeldet.',
  },
  selectConversation: 'Wähle einen Chat.',
  changedVisibility: (by: string, isPublic: boolean, isChannel: boolean) =>
    `In ${isPublic ? 'einen öffentlichen Kanal' : isChannel ? 'einen privaten Kanal' : 'eine private Gruppe'} umgewandelt (${by})`,
  changedArchive: (by: string, isArchived: boolean, isChannel: boolean) =>
    `${isArchived ? `${isChannel ? 'Kanal' : 'Chat'} archiviert` : 'Archivierung aufgehoben'} (${by})`,
  changedTopic: (by: string, topic: string) =>
    topic === '' ? `Thema entfernt (${by})` : `Neues Thema (${by}): ${topic}`,
  archivedNotice: 'Dieser Chat ist archiviert. Ein Admin kann das unter „Details“ aufheben.',
  composerMenu: 'Anhängen und mehr',
  guestBadge: 'Gast',
  disabledBadge: 'Deaktiviert',
  notMember: 'Kein Mitglied',
  forwardedFrom: (name: string) => `Weitergeleitet, ursprünglich von ${name}`,
  mentionEveryone: 'Alle Mitglieder benachrichtigen',
  mentionGroup: (count: number): string => `${count} ${count === 1 ? 'Mitglied' : 'Mitglieder'}`,
  userGroupNote: 'Eine Erwähnung benachrichtigt nur die Mitglieder, die im Chat sind.',
  userGroupDeleted: 'Diese Benutzergruppe wurde gelöscht.',
  mentionOnline: 'Mitglieder benachrichtigen, die online sind',
  replyInThread: 'Im Thread antworten',
  viewThread: 'Thread anzeigen',
  replies: (count: number) => (count === 1 ? '1 Antwort' : `${count || 'Keine'} Antworten`),
  lastReply: (when: string) => `Letzte Antwort ${when}`,
  newReplies: (count: number) => `${count} neu`,
  formatting: 'Formatierung',
  showPreview: 'Vorschau',
  cardStatus: { red: 'Problem', yellow: 'Warnung', green: 'OK' },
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
  unlock: 'Gerät verknüpfen',
  systemSender: 'System',
  lockedHere:
    'Dieses Gerät kann diese Nachrichten noch nicht lesen. Deine Antworten warten, bis du es verknüpfst.',
  deletedUser: 'Gelöschtes Konto',
  accountDeleted: 'Dieses Konto wurde gelöscht.',
  writeTo: (name) => `${name} schreiben`,

  conversations: 'Unterhaltungen',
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
  vanishing: 'Verschwindende Nachrichten',
  timerLocale: 'de',
  timerChanged: (by, time) =>
    `${by} ${conjugateHaben(by)} verschwindende Nachrichten ${time ? `auf ${time} gestellt` : 'ausgeschaltet'}`,
  remindMe: 'Erinnere mich',
  vanishingMessage: 'Verschwindende Nachricht',
  plaintextAbove: 'Frühere Nachrichten sind nicht Ende-zu-Ende-verschlüsselt',
  plaintextMessage: 'nicht Ende-zu-Ende-verschlüsselt',
  vanishes: 'verschwindet automatisch',
  people: (count) => pluralize(count, 'Person', 'Personen'),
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
  reopened: 'Dieser Chat wurde wieder geöffnet',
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
    `${formatList(who)} ${conjugate(who, { du: 'hast', one: 'hat', more: 'haben' })} jetzt die Rolle ${deChat.roles[role]}`,

  messageActions: 'Nachrichtenaktionen',
  react: 'Reagieren',
  otherReaction: 'Weitere Reaktionen',
  reactions: 'Reaktionen',
  whoReacted: 'Reaktionen anzeigen',
  reply: 'Antworten',
  forward: 'Weiterleiten',
  forwarded: 'Weitergeleitet',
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
  keep: 'Abbrechen',
  remove: 'Entfernen',
  discard: 'Verwerfen',
  retry: 'Wiederholen',
  doNotSend: 'Nicht senden',
  sendAgain: 'Erneut senden',
  tryAgain: 'Erneut versuchen',
  limits: {
    account: (size) =>
      `Nicht genug Platz in deinem Speicher (${size}). Dein Admin kann das Limit erhöhen.`,
    server: (size) =>
      `Nicht genug Platz im Speicher des Servers (${size}). Dein Admin kann das Limit erhöhen.`,
    application: (size) =>
      `Nicht genug Platz im Speicher dieser App (${size}). Dein Admin kann das Limit erhöhen.`,
    disk: 'Nicht genug Platz auf der Festplatte des Servers. Dein Admin kann Platz schaffen.',
    fileSize: (size) =>
      `Dateien dürfen bis zu ${size} groß sein. Dein Admin kann das Limit erhöhen.`,
    'spam-contacts': (max) =>
      `Zum Schutz vor Spam kannst du pro Tag ${max} neue Personen anschreiben, hinzufügen oder erwähnen.`,
    'spam-members': (max) => `Zum Schutz vor Spam kannst du pro Tag ${max} Mitglieder hinzufügen.`,
    'spam-conversations': (max) =>
      `Zum Schutz vor Spam kannst du pro Tag ${max} Gruppen und Kanäle erstellen.`,
    retry: (time) => `Versuche es ab ${time} erneut.`,
    chooseFewer: 'Wähle weniger Personen oder frage einen Admin.',
    adminsCreate: 'Nur Server-Admins können Kanäle erstellen.',
    newCreator: (days) => `Du kannst Kanäle erstellen, sobald dein Konto ${days} Tage alt ist.`,
    adminsMention: 'Nur Admins können hier alle benachrichtigen. Entferne die Erwähnung.',
    newMention: (days) =>
      `Gäste und Konten, die jünger als ${days} Tage sind, können hier nicht alle benachrichtigen. Entferne die Erwähnung.`,
  },
  mutedByModerator: (until) => `Du wurdest bis ${until} stummgeschaltet.`,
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
  length: (count, max) => `${count} von ${max} Zeichen`,
  tooLongToKeep:
    'Dieser Entwurf ist zu lang zum Speichern und geht verloren, wenn du die Seite schließt.',
  keptToCopy: 'Du kannst deinen Entwurf noch kopieren.',
  groupNotMade: 'Der Chat konnte nicht erstellt werden.',
  notAMember: 'Du bist nicht mehr Mitglied dieses Chats.',
  conversationDeleted: 'Dieser Chat wurde gelöscht.',
  groupClosed: 'Du kannst hier keine Nachrichten mehr senden.',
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
  photoCount: (count) => `${count} Fotos`,
  fileCount: (count) => `${count} Dateien`,
  speak: 'Sprachnachricht aufnehmen',
  recording: 'Aufnahme',
  takePhoto: 'Foto aufnehmen',
  noCamera: 'Kein Zugriff auf die Kamera.',
  noMicrophone: 'Kein Zugriff auf das Mikrofon.',
  play: 'Abspielen',
  pause: 'Pause',
  playbackSpeed: 'Wiedergabetempo',
  uploading: 'Datei wird hochgeladen',
  fileCauses: {
    file_infected: 'Der Virenscanner hat diese Datei blockiert.',
    file_unreadable: 'Die Datei ist beschädigt.',
    file_rejected: 'Diese Datei hat die Prüfung des Servers nicht bestanden.',
    scan_failed: 'Die Virenprüfung ist fehlgeschlagen. Versuch es später oder frag deinen Admin.',
  },
  fileNotLoaded: 'Datei konnte nicht geladen werden.',
  saveFile: 'Speichern',
  photoBefore: 'Vorheriges Foto',
  photoPosition: (position, count) => `${position} von ${count}`,
  photoAfter: 'Nächstes Foto',
  linkCard: 'Linkvorschau',
  noLinkCard: 'Linkvorschau entfernen',
  close: 'Schließen',
  back: 'Zurück',
  screenNotLoaded: 'Dieser Teil der Seite konnte nicht geladen werden.',
  reload: 'Seite neu laden',
  there: { online: 'online', away: 'abwesend', busy: 'beschäftigt' },
  lastSeen: (when) => `Zuletzt gesehen: ${when}`,

  useHere: 'Hier verwenden',
  otherTab: 'Parley ist in einem anderen Tab geöffnet.',
  keepsNothing:
    'Der Browserspeicher ist nicht verfügbar. Entwürfe und ungesendete Nachrichten können verloren gehen, wenn du die Seite schließt.',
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
  chatReasons: {},
  renderFailed: 'Parley konnte diese Seite nicht anzeigen.',
  reloadPage: 'Neu laden',
};
