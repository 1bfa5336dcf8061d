/** English strings for search results and filters. */
export const enSearch = {
  searchIn: 'Search in',
  groupDmsTitle: 'Group DMs',
  searchTabs: { all: 'All', media: 'Media', file: 'Files', link: 'Links', pins: 'Pinned' },
  searchHelp:
    'Narrow your search with from:name, has:media, has:file, has:link, before:2026-01-31 or after:2026-01-31.',
  noResults: 'No results. Try different or shorter words.',
  nothingShared: 'Nothing shared yet.',
  searchedLocally: 'Encrypted messages are searched on this device.',
  noPins: 'No pinned messages yet.',
  notesKeywords: 'notes to self',
  searchUnavailable: 'Message search isn’t available.',
  searchFailed: 'Couldn’t search messages. Change your search or try again later.',
  searchIncomplete: 'Search is catching up, so some messages may be missing. Try again later.',
  searchErrors: {
    from: 'Add a name after from:, like from:tom or from:me.',
    in: 'Add a chat name after in:, like in:"Design team".',
    has: 'Use has:media, has:file or has:link.',
    before: 'Enter a valid date, like before:2026-01-31.',
    after: 'Enter a valid date, like after:2026-01-31.',
    repeated: 'Use each filter only once.',
    range: 'There are no days between your after: and before: dates.',
    scoped: 'You’re already searching one chat. Remove the in: filter.',
  },
  unknownSender: (name: string) => `No one matches “${name}”.`,
  ambiguousSender: (name: string) => `Several people match “${name}”. Enter the full username.`,
  unknownChat: (name: string) => `No chat matches “${name}”.`,
  ambiguousChat: (name: string) =>
    `Several chats match “${name}”. Put the full name in quotes, or search from the chat’s header.`,
};
