/** German strings for search results and filters. */
export const deSearch = {
  searchIn: 'Suche in',
  groupDmsTitle: 'Gruppennachrichten',
  searchTabs: { all: 'Alle', media: 'Medien', file: 'Dateien', link: 'Links', pins: 'Angeheftet' },
  searchHelp:
    'Grenze die Suche mit from:Name, has:media, has:file, has:link, before:2026-01-31 oder after:2026-01-31 ein.',
  noResults: 'Keine Ergebnisse. Versuche andere oder kürzere Wörter.',
  nothingShared: 'Noch nichts geteilt.',
  searchedLocally: 'Verschlüsselte Nachrichten werden auf diesem Gerät durchsucht.',
  noPins: 'Noch keine angehefteten Nachrichten.',
  notesKeywords: 'notizen an mich',
  searchUnavailable: 'Die Nachrichtensuche ist nicht verfügbar.',
  searchFailed: 'Die Suche ist fehlgeschlagen. Ändere sie oder versuche es später erneut.',
  searchIncomplete:
    'Die Suche wird noch aktualisiert, daher können Nachrichten fehlen. Versuche es später erneut.',
  searchErrors: {
    from: 'Gib nach from: einen Namen an, etwa from:tom oder from:me.',
    in: 'Gib nach in: einen Chat an, etwa in:"Team Design".',
    has: 'Verwende has:media, has:file oder has:link.',
    before: 'Gib ein gültiges Datum an, etwa before:2026-01-31.',
    after: 'Gib ein gültiges Datum an, etwa after:2026-01-31.',
    repeated: 'Verwende jeden Filter nur einmal.',
    range: 'Zwischen after: und before: liegt kein Tag.',
    scoped: 'Du suchst bereits in einem Chat. Entferne den Filter in:.',
  },
  unknownSender: (name: string) => `Niemand passt zu „${name}“.`,
  ambiguousSender: (name: string) =>
    `Mehrere Personen passen zu „${name}“. Gib den ganzen Benutzernamen an.`,
  unknownChat: (name: string) => `Kein Chat passt zu „${name}“.`,
  ambiguousChat: (name: string) =>
    `Mehrere Chats passen zu „${name}“. Setze den ganzen Namen in Anführungszeichen oder suche direkt im Chat.`,
};
