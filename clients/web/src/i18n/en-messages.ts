/** English strings for message actions and emoji. */
export const enMessages = {
  addReaction: 'Add reaction',
  moreMessageActions: 'More actions',
  reactWith: (emoji: string) => `React with ${emoji}`,
  reactedWith: (emoji: string, more: number) =>
    `${more > 0 ? ` and ${more} more` : ''} reacted with ${emoji}`,
  hints: {
    onlyYou: 'Only visible to you',
    notInChannel: (name: string) => `${name} is not in this channel and was not notified.`,
    notInConversation: (name: string) =>
      `${name} is not in this conversation and was not notified.`,
    groupAbsent: (handle: string) =>
      `No one in @${handle} is in this conversation, so the mention notified no one.`,
    groupPartlyAbsent: (handle: string, count: number) =>
      `${count} people in @${handle} are not in this conversation and were not notified.`,
    unrecognized: (name: string) => `@${name} was not recognized as a member and was not notified.`,
    disabled: (name: string) => `${name}’s account is disabled, so they were not notified.`,
    added: (name: string) => `${name} was added. Mention them again to notify them.`,
    addedWithoutHistory: (name: string) =>
      `${name} was added, but cannot see earlier messages. Send this one again.`,
    add: (name: string) => `Add ${name}`,
    dismiss: 'Dismiss',
    undecrypted: (name: string) => `${name} could not decrypt this message.`,
    resend: 'Resend',
    resent: 'You sent it again.',
    peerDisabled: (name: string) =>
      `${name}’s account is disabled. They cannot read your messages unless it is enabled again.`,
  },
  findEmoji: 'Search emoji',
  noEmoji: 'No emoji found.',
  askDelete: 'Delete this message?',
  deleteFor: { all: 'Delete for everyone', me: 'Delete for me' },
  deleteForMore: {
    all: 'Everyone will see a placeholder instead of this message.',
    me: 'It will be removed from all your devices, but others will still see it.',
  },
  sentAt: (time: string) => `Sent: ${time}`,
  waitedUntil: (written: string, sent: string) =>
    `Written ${written} and queued on the device until ${sent}.`,
  readTitle: 'Read',
  deliveredTitle: 'Delivered',
  waitingTitle: 'Not delivered yet',
  ifLate: 'Message ID for troubleshooting:',
  forwardDisappearing:
    'This is a disappearing message. The forwarded copy won’t disappear with it.',
  forwardedTo: 'Forwarded.',
  emojiCategories: {
    smileys: 'Smileys',
    people: 'People',
    nature: 'Animals and nature',
    food: 'Food and drink',
    travel: 'Travel and places',
    activities: 'Activities',
    objects: 'Objects',
    symbols: 'Symbols',
    flags: 'Flags',
    custom: 'Custom',
  },
  emojiResults: 'Search results',
  emojiNotLoaded: 'Couldn’t load emoji. Check your connection and try again.',
  emojiOffline: 'You’re offline. Reconnect and try again.',
  noCustomEmoji: 'No custom emoji yet.',
  addEmoji: 'Add emoji',
  emojiImage: 'Image',
  emojiImageNote:
    'PNG, JPEG, GIF or WebP. Square images work best. Animations can be up to 128 KB.',
  emojiName: 'Name',
  emojiNameNote: 'Everyone on this server can use the emoji by typing :name:.',
  deleteEmoji: (name: string) => `Delete ${name}`,
  deleteEmojiNote: 'Messages and reactions that use this emoji will show its name instead.',
  emojiErrors: {
    BAD_FIELD: 'Choose an image and a name with 2–30 letters, numbers, dashes or underscores.',
    VERSION_CONFLICT: 'An emoji with this name already exists. Choose another name.',
    MEDIA_TYPE: 'Couldn’t read this image. Choose a PNG, JPEG, GIF or WebP file.',
    PAYLOAD_TOO_LARGE: 'This image is too large. Choose a smaller image or a shorter animation.',
    QUOTA_EXCEEDED: 'The limit is 200 emoji per person and 1,000 per server. Delete one first.',
    ROLE_REQUIRED: 'Only the person who added this emoji or an admin can delete it.',
  } as Readonly<Record<string, string>>,
};
