/** German strings for message actions and emoji. */
export const deMessages = {
  addReaction: 'Reaktion hinzufügen',
  moreMessageActions: 'Weitere Aktionen',
  reactWith: (emoji: string) => `Mit ${emoji} reagieren`,
  reactedWith: (emoji: string, more: number) =>
    `${more > 0 ? ` und ${more} weitere` : ''} – Reaktion mit ${emoji}`,
  guestBadge: 'Gast',
  disabledBadge: 'Deaktiviert',
  notMember: 'Kein Mitglied',
  forwardedFrom: (name: string) => `Weitergeleitet, ursprünglich von ${name}`,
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
};
