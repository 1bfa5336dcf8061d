/** German strings for calls. */
export const deCalls = {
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
      NOT_A_MEMBER: 'Du bist nicht mehr Mitglied dieser Gruppe.',
      CONVERSATION_CLOSED: 'Diese Gruppe ist geschlossen oder archiviert.',
      ROLE_REQUIRED: 'Du darfst in dieser Gruppe nicht telefonieren.',
      FEATURE_DISABLED: 'Anrufe sind auf diesem Server oder Gerät nicht verfügbar.',
      GROUP_FULL: 'Dieser Anruf ist voll. Bis zu 6 Personen können teilnehmen.',
      MESSAGE_UNKNOWN: 'Dieser Anruf ist beendet.',
      VERSION_CONFLICT: 'Du nimmst auf einem anderen Gerät an diesem Anruf teil.',
      RATE_LIMITED: 'Zu viele Anrufe. Versuche es in einer Minute erneut.',
      ENCRYPTION_MISMATCH:
        'Entsperre verschlüsselte Chats auf diesem Gerät und versuche es erneut.',
    },
  },
};
