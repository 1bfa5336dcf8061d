/** German strings for rarely used screens. */
import type { enRare } from './en-rare.ts';
import { deAssistant } from './de-assistant.ts';

export const deRare: typeof enRare = {
  call: {
    incomingFrom: (name: string, video: boolean) =>
      `${video ? 'Video' : 'Sprach'}anruf von ${name}`,
    started: (video: boolean) => `${video ? 'Video' : 'Sprach'}anruf gestartet`,
    missed: (video: boolean) => `Verpasster ${video ? 'Video' : 'Sprach'}anruf`,
    unanswered: (video: boolean) => `Nicht angenommener ${video ? 'Video' : 'Sprach'}anruf`,
    declinedByPeer: 'Dein Anruf wurde abgelehnt',
    declinedByYou: 'Du hast den Anruf abgelehnt',
    inCall: (first: string, second: string, count: number) =>
      count === 1
        ? `${first} ist in einem Anruf`
        : `${first} und ${count === 2 ? second : `${count - 1} weitere`} sind in einem Anruf`,
    joinedElsewhere: 'Du nimmst in einem anderen Tab oder auf einem anderen Gerät teil',
    join: 'Beitreten',
    title: 'Anruf',
    incoming: 'Eingehender Anruf',
    answer: 'Annehmen',
    audioOnly: 'Nur Audio',
    decline: 'Ablehnen',
    ignore: 'Ignorieren',
    focusHint: 'Drücke Strg Umschalt H, um anzunehmen oder abzulehnen.',
    hangUp: 'Auflegen',
    ringing: 'Es klingelt …',
    waiting: 'Warten auf andere …',
    connecting: 'Verbinden …',
    reconnecting: 'Erneut verbinden …',
    failed: 'Anruf fehlgeschlagen',
    ended: 'Anruf beendet',
    encrypted: 'Ende-zu-Ende-verschlüsselt',
    minimize: 'Anruf minimieren',
    returnToCall: 'Zurück zum Anruf',
    mute: 'Stummschalten',
    unmute: 'Stummschaltung aufheben',
    muted: 'Stummgeschaltet',
    cameraOn: 'Kamera einschalten',
    cameraOff: 'Kamera ausschalten',
    share: 'Bildschirm teilen',
    stopSharing: 'Teilen beenden',
    sharing: 'Du teilst deinen Bildschirm',
    notShared: 'Das Teilen wurde abgebrochen oder ist in den Systemeinstellungen nicht erlaubt.',
    devices: 'Geräte auswählen',
    hideDevices: 'Geräte ausblenden',
    audioinput: 'Mikrofon',
    videoinput: 'Kamera',
    audiooutput: 'Lautsprecher',
    enableSound: 'Ton einschalten',
    relayOverdue: 'Das Anruf-Relay antwortet nicht. Verbindungsversuch läuft …',
    cameraUnavailable:
      'Deine Kamera ist blockiert oder nicht verfügbar. Prüfe die Website-Einstellungen und schalte sie dann ein.',
    permissionDenied:
      'Erlaube Mikrofon und Kamera in den Website-Einstellungen deines Browsers und versuche es erneut.',
    deviceFailed:
      'Mikrofon oder Kamera ist nicht verfügbar. Prüfe, ob das Gerät angeschlossen und frei ist.',
    ends: {
      declined: 'Anruf abgelehnt',
      busy: 'Diese Person telefoniert gerade. Versuche es später erneut.',
      unanswered: 'Keine Antwort',
      insecure: 'Browser erlauben Anrufe nur über HTTPS. Bitte deinen Admin, HTTPS einzurichten.',
      unsupported:
        'Dieser Browser unterstützt keine Anrufe. Aktiviere WebRTC oder nutze einen anderen Browser.',
      'no-signal':
        'Das andere Gerät antwortet nicht oder ließ sich nicht verifizieren. Versuche es erneut.',
      'no-turn':
        'Keine direkte Verbindung möglich. Bitte deinen Admin, einen TURN-Server einzurichten.',
      'turn-failed':
        'Das Anruf-Relay ist nicht nutzbar. Wechsle das Netzwerk oder bitte deinen Admin, den TURN-Server zu prüfen.',
      'no-route':
        'Das Anruf-Relay erreicht das andere Gerät nicht. Bitte deinen Admin, die Firewall des TURN-Servers zu prüfen.',
      lost: 'Verbindung verloren. Prüfe dein Netzwerk und rufe erneut an.',
    },
    errors: {
      BLOCKED:
        'Du kannst nicht teilnehmen, weil du jemanden im Anruf blockiert hast oder blockiert wurdest.',
      NOT_A_MEMBER: 'Du bist nicht mehr Mitglied dieses Chats.',
      CONVERSATION_CLOSED: 'Dieser Chat ist geschlossen oder archiviert.',
      ROLE_REQUIRED: 'Du darfst in diesem Chat nicht telefonieren.',
      FEATURE_DISABLED: 'Anrufe sind auf diesem Server oder Gerät nicht verfügbar.',
      GROUP_FULL: 'Dieser Anruf ist voll. Bis zu 6 Personen können teilnehmen.',
      MESSAGE_UNKNOWN: 'Dieser Anruf ist beendet.',
      VERSION_CONFLICT: 'Du nimmst auf einem anderen Gerät an diesem Anruf teil.',
      RATE_LIMITED: 'Zu viele Anrufe. Versuche es in einer Minute erneut.',
      ENCRYPTION_MISMATCH:
        'Entsperre verschlüsselte Chats auf diesem Gerät und versuche es erneut.',
    },
  },
  channelsOffline: 'Kanäle werden geladen, sobald du wieder online bist.',
  channelNameTaken: 'Ein Kanal mit diesem Namen existiert bereits. Wähle einen anderen Namen.',
  channelBanned: 'Du hast keinen Zugriff mehr. Wende dich an einen Admin.',
  tooManyDefaults: 'Es sind höchstens 20 Standardkanäle möglich. Entferne zuerst einen.',
  timer: {
    off: 'Aus',
    note: 'Neue Nachrichten aller Mitglieder verschwinden nach dieser Zeit. Frühere Nachrichten bleiben.',
    adminsOnly: 'Nur Admins können den Timer ändern.',
    legacy: (time: string): string =>
      `Dein Timer (${time}) gilt nicht mehr für neue Nachrichten. Er ist jetzt eine Einstellung des ganzen Chats.`,
    adopt: 'Für alle einschalten',
    dismiss: 'Ausblenden',
  },
  poll: {
    create: 'Umfrage erstellen',
    send: 'Umfrage senden',
    question: 'Frage',
    option: (number: number): string => `Option ${number}`,
    note: 'Bis zu 10 Optionen. Alle im Chat sehen, wer abgestimmt hat.',
    allowMultiple: 'Mehrere Antworten erlauben',
    incomplete: 'Gib eine Frage und zwei Optionen ein.',
    duplicate: 'Die Optionen müssen sich unterscheiden.',
    selectOne: 'Wähle eine Option',
    selectMany: 'Wähle eine oder mehrere Optionen',
    resultsOffline: 'Ergebnisse erscheinen, sobald du online bist',
    voters: (count: number): string => (count === 0 ? 'Noch keine Stimmen' : `${count} abgestimmt`),
  },
  schedule: {
    title: 'Nachricht planen',
    editTitle: 'Geplante Nachricht bearbeiten',
    action: 'Planen',
    setReminder: 'Erinnerung speichern',
    messages: 'Geplant',
    reminders: 'Erinnerungen',
    custom: 'Datum und Uhrzeit',
    saving: 'Wird gespeichert…',
    sending: 'Wird gesendet…',
    offline: 'Du bist offline. Verbinde dich, um fortzufahren.',
    needsText: 'Schreibe eine Nachricht.',
    tooManyFiles: 'Du kannst bis zu 10 Dateien planen.',
    signOutNote:
      'Du kannst diese Seite schließen. Wenn du dich auf diesem Gerät abmeldest, wird die Nachricht nicht gesendet.',
    encrypted:
      'In Ende-zu-Ende-verschlüsselten Chats kannst du keine Nachrichten planen. Die Schlüssel können sich bis dahin ändern, und nur deine Geräte können verschlüsseln. Behalte den Entwurf und wähle „Erinnere mich“ bei einer Nachricht.',
    notStarted: 'Sende eine erste Nachricht. Danach kannst du in diesem Chat Nachrichten planen.',
    noMessages: 'Keine geplanten Nachrichten. Wähle „Nachricht planen“ im Menü + eines Chats.',
    noReminders: 'Keine Erinnerungen. Wähle „Erinnere mich“ im Menü einer Nachricht.',
    loadFailed: 'Die Liste konnte nicht geladen werden.',
    reschedule: 'Verschieben',
    sendNow: 'Jetzt senden',
    delete: 'Löschen',
    confirmDelete: 'Wirklich löschen',
    view: 'Anzeigen',
    reminder: 'Du wolltest an diese Nachricht erinnert werden.',
    failed: 'Eine geplante Nachricht wurde nicht gesendet.',
    findFailed: 'Du findest sie unter Später › Geplant.',
    notSent: (cause: string): string => `Nicht gesendet. ${cause}`,
    confirmed: (time: string): string => `Geplant für ${time}`,
    files: (count: number): string => (count === 1 ? '1 Datei' : `${count} Dateien`),
    upcoming: (count: number, time: string): string =>
      count === 1
        ? `Deine Nachricht wird am ${time} gesendet.`
        : `${count} geplante Nachrichten. Nächste: ${time}.`,
    presets: {
      soon: 'In 20 Minuten',
      hour: 'In 1 Stunde',
      tomorrow: 'Morgen',
      monday: 'Nächste Woche',
    },
    invalid: {
      range: 'Wähle einen Zeitpunkt in den nächsten 12 Monaten.',
      skipped: 'Diese Uhrzeit entfällt durch die Zeitumstellung. Wähle eine andere.',
    },
    slowMode: 'Wartet auf den langsamen Modus.',
    delayed: 'Durch ein Serverproblem verzögert. Parley versucht es erneut.',
    errors: {
      QUOTA_EXCEEDED:
        'Du hast 200 geplante Nachrichten und Erinnerungen, oder dein Speicher ist voll. Lösche zuerst etwas.',
      VERSION_CONFLICT: 'Der Eintrag wurde schon gesendet oder auf einem anderen Gerät geändert.',
      SESSION_REVOKED:
        'Das Gerät, das sie geplant hat, wurde abgemeldet. Sende sie jetzt oder plane sie neu.',
      ENCRYPTION_MISMATCH:
        'Der Chat ist jetzt Ende-zu-Ende-verschlüsselt. Kopiere den Text und sende ihn selbst.',
      CONVERSATION_CLOSED: 'Der Chat ist archiviert oder geschlossen.',
      ROLE_REQUIRED: 'Du darfst in diesem Chat nicht schreiben.',
      OUT_OF_ORDER: 'Die Uhr des Servers wurde umgestellt. Kopiere den Text und sende ihn selbst.',
      MESSAGE_UNKNOWN: 'Die ursprüngliche Nachricht ist nicht mehr verfügbar.',
      TOO_OLD:
        'Der Server konnte das Ergebnis nicht bestätigen. Prüfe den Chat, bevor du erneut sendest.',
    } as Readonly<Record<string, string>>,
  },
  reportSealedNote:
    'Dein Server-Admin erhält deine Meldung und nur diese Nachricht, mit einem Nachweis, wer sie gesendet hat.',
  oneMoment: 'Einen Moment…',
  addReaction: 'Reaktion hinzufügen',
  moreMessageActions: 'Weitere Aktionen',
  reactWith: (emoji: string) => `Mit ${emoji} reagieren`,
  reactedWith: (emoji: string, more: number) =>
    `${more > 0 ? ` und ${more} weitere` : ''} – Reaktion mit ${emoji}`,
  hints: {
    onlyYou: 'Nur für dich sichtbar',
    notInChannel: (name: string) =>
      `${name} ist nicht in diesem Kanal und wurde nicht benachrichtigt.`,
    notInConversation: (name: string) =>
      `${name} ist nicht in diesem Chat und wurde nicht benachrichtigt.`,
    groupAbsent: (handle: string) =>
      `Niemand aus @${handle} ist in diesem Chat. Die Erwähnung hat niemanden benachrichtigt.`,
    groupPartlyAbsent: (handle: string, count: number) =>
      `${count} Personen aus @${handle} sind nicht in diesem Chat und wurden nicht benachrichtigt.`,
    unrecognized: (name: string) =>
      `@${name} wurde nicht als Mitglied erkannt und nicht benachrichtigt.`,
    disabled: (name: string) =>
      `${name} wurde nicht benachrichtigt, weil das Konto deaktiviert ist.`,
    added: (name: string) =>
      `${name} wurde hinzugefügt. Erst eine neue Erwähnung löst eine Benachrichtigung aus.`,
    addedWithoutHistory: (name: string) =>
      `${name} wurde hinzugefügt, sieht aber keine früheren Nachrichten. Sende diese noch einmal.`,
    add: (name: string) => `${name} hinzufügen`,
    dismiss: 'Ausblenden',
    undecrypted: (name: string) => `Diese Nachricht ließ sich bei ${name} nicht entschlüsseln.`,
    resend: 'Erneut senden',
    resent: 'Du hast sie erneut gesendet.',
    peerUnclaimed: (name: string) =>
      `${name} ist noch nicht beigetreten und kann deine Nachrichten lesen, sobald die Einladung eines Admins angenommen ist.`,
    peerDisabled: (name: string) =>
      `Das Konto von ${name} ist deaktiviert. Deine Nachrichten bleiben ungelesen, bis es wieder aktiviert wird.`,
  },
  emojiCategories: {
    smileys: 'Smileys',
    people: 'Personen',
    nature: 'Tiere und Natur',
    food: 'Essen und Trinken',
    travel: 'Reisen und Orte',
    activities: 'Aktivitäten',
    objects: 'Objekte',
    symbols: 'Symbole',
    flags: 'Flaggen',
    custom: 'Eigene',
  },
  emojiResults: 'Suchergebnisse',
  emojiNotLoaded:
    'Emojis konnten nicht geladen werden. Prüfe deine Verbindung und versuche es erneut.',
  emojiOffline: 'Du bist offline. Stelle eine Verbindung her und versuche es erneut.',
  noCustomEmoji: 'Noch keine eigenen Emojis.',
  addEmoji: 'Emoji hinzufügen',
  emojiImage: 'Bild',
  emojiImageNote: 'PNG, JPEG, GIF oder WebP, am besten quadratisch. Animationen bis 128 KB.',
  emojiName: 'Name',
  emojiNameNote: 'Alle auf diesem Server können das Emoji mit :name: verwenden.',
  deleteEmoji: (name: string) => `${name} löschen`,
  deleteEmojiNote: 'Nachrichten und Reaktionen mit diesem Emoji zeigen dann seinen Namen.',
  emojiErrors: {
    BAD_FIELD:
      'Wähle ein Bild und einen Namen aus 2–30 Buchstaben, Ziffern, Binde- oder Unterstrichen.',
    VERSION_CONFLICT: 'Ein Emoji mit diesem Namen gibt es schon. Wähle einen anderen Namen.',
    MEDIA_TYPE: 'Das Bild ist nicht lesbar. Wähle eine PNG-, JPEG-, GIF- oder WebP-Datei.',
    PAYLOAD_TOO_LARGE:
      'Das Bild ist zu groß. Wähle ein kleineres Bild oder eine kürzere Animation.',
    QUOTA_EXCEEDED: 'Erlaubt sind 200 Emojis pro Person und 1.000 pro Server. Lösche zuerst eines.',
    ROLE_REQUIRED: 'Nur Admins und die Person, die das Emoji hinzugefügt hat, können es löschen.',
  },
  settingsPages: {
    notifications: 'Benachrichtigungen',
    username: 'Benutzernamen ändern',
    privacy: 'Datenschutz',
    encryption: 'Verschlüsselung',
    factors: 'Zwei-Faktor-Authentifizierung',
    email: 'E-Mail-Adresse',
    password: 'Passwort ändern',
    sessions: 'Angemeldete Geräte',
    emoji: 'Eigene Emojis',
    deletion: 'Konto löschen',
  },
  thread: 'Thread',
  threadIn: (title: string) => `${title} (Thread)`,
  closeThread: 'Thread schließen',
  followThread: 'Folgen',
  unfollowThread: 'Nicht mehr folgen',
  followedThread: 'Du folgst jetzt diesem Thread.',
  unfollowedThread: 'Du folgst diesem Thread nicht mehr.',
  alsoSendTo: (title: string) => `Auch an ${title} senden`,
  alsoSendDirect: 'Auch als Direktnachricht senden',
  alsoSent: 'Auch an den Chat gesendet',
  whatIsWrong: 'Grund der Meldung',
  reportNote: 'Dein Admin sieht deine Meldung und den gemeldeten Inhalt.',
  reported: 'Meldung an deinen Admin gesendet.',
  writing: {
    tools: {
      bold: 'Fett',
      italic: 'Kursiv',
      strike: 'Durchgestrichen',
      code: 'Code',
      bullet: 'Liste',
      link: 'Link',
      quote: 'Zitat',
      mention: 'Jemanden erwähnen',
    },
    linkLabel: 'Text',
    emptyPreview: 'Hier erscheint deine formatierte Nachricht.',
    unknownCommand: 'Unbekannter Befehl',
    notACommand: (name: string): string =>
      `${name} ist in diesem Chat kein Befehl. Wenn du den Text als Nachricht sendest, sehen ihn alle hier.`,
    sendAsMessage: 'Als Nachricht senden',
    keepEditing: 'Bearbeiten',
    remind: {
      about: 'Erinnere mich an',
      savedIn: 'Der Text wird in „Notiz an mich“ gespeichert. In diesem Chat erscheint nichts.',
      notEncrypted:
        'Der Text wird in „Notiz an mich“ gespeichert, außerhalb dieses verschlüsselten Chats. Wenn „Notiz an mich“ nicht verschlüsselt ist, kann der Server ihn lesen.',
      unavailable: 'Erinnerungen sind für dein Konto nicht verfügbar. Es wurde nichts gesendet.',
      confirmed: (time: string): string => `Erinnerung gesetzt für ${time}`,
      problems: {
        time: 'Parley hat die Zeit nicht sicher erkannt. Wähle sie unten aus.',
        text: 'Gib ein, woran du erinnert werden möchtest.',
        recipient:
          'Du kannst nur dich selbst erinnern. Plane eine Nachricht, um andere zu erinnern.',
        recurring: 'Erinnerungen wiederholen sich nicht. Wähle unten einen Zeitpunkt.',
      },
    },
    file: {
      download: 'Herunterladen',
      partial: (size: string): string => `Du siehst die ersten ${size}.`,
      tooLarge: (size: string): string =>
        `Dateien über ${size} haben keine Vorschau. Lade die Datei herunter.`,
      empty: 'Diese Datei ist leer.',
      binary: 'Das ist keine Textdatei. Lade sie herunter, um sie in einer anderen App zu öffnen.',
      damaged: 'Diese PDF-Datei ist beschädigt. Lade sie herunter und versuche eine andere App.',
      locked: 'Diese PDF-Datei ist passwortgeschützt. Lade sie herunter, um sie zu öffnen.',
      encoding: 'Zeichenkodierung. Wähle eine andere, wenn der Text falsch aussieht.',
      oldBrowser:
        'Dieser Browser ist zu alt für die PDF-Vorschau. Aktualisiere ihn oder lade die Datei herunter.',
      noViewer:
        'Die PDF-Anzeige konnte nicht geladen werden. Lade die Seite neu oder die Datei herunter.',
      page: (number: number, count: number): string => `Seite ${number} von ${count}`,
      previousPage: 'Vorherige Seite',
      nextPage: 'Nächste Seite',
    },
  },
  assistant: deAssistant,
  askDelete: 'Diese Nachricht löschen?',
  deleteFor: { all: 'Für alle löschen', me: 'Für mich löschen' },
  deleteForMore: {
    all: 'Der Inhalt wird gelöscht. Im Chat bleibt ein Platzhalter.',
    me: 'Sie wird von all deinen Geräten entfernt. Andere sehen sie weiterhin.',
  },
  ifLate: 'Nachrichten-ID für die Fehlersuche:',
  sentAt: (time) => `Gesendet: ${time}`,
  waitedUntil: (written, sent) =>
    `Geschrieben: ${written}. Auf dem Gerät zwischengespeichert, dann gesendet: ${sent}.`,
  readTitle: 'Gelesen',
  deliveredTitle: 'Zugestellt',
  waitingTitle: 'Noch nicht zugestellt',
  findEmoji: 'Emoji suchen',
  noEmoji: 'Kein Emoji gefunden.',
};
