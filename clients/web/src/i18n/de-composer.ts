/** German strings for the composer's menu, polls, scheduled messages and reminders. */
export const deComposer = {
  composerMenu: 'Anhängen und mehr',
  timer: {
    off: 'Aus',
    note: 'Neue Nachrichten aller Mitglieder verschwinden nach dieser Zeit. Frühere Nachrichten bleiben.',
    adminsOnly: 'Nur Gruppenadmins können den Timer ändern.',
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
      'Du kannst Parley schließen. Wenn du dich auf diesem Gerät abmeldest, wird die Nachricht nicht gesendet.',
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
};
