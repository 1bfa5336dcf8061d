/** English strings for the message timer, polls, scheduled messages and reminders. */
export const enComposer = {
  timer: {
    off: 'Off',
    note: 'Everyone’s new messages disappear this long after they’re sent. Earlier messages aren’t affected.',
    adminsOnly: 'Only group admins can change the timer.',
    legacy: (time: string): string =>
      `Your new messages no longer disappear after ${time}. The timer is now a setting for the whole chat.`,
    adopt: 'Turn on for everyone',
    dismiss: 'Dismiss',
  },
  poll: {
    create: 'Create a poll',
    send: 'Send poll',
    question: 'Question',
    option: (number: number): string => `Option ${number}`,
    note: 'Up to 10 options. Everyone in the chat can see who voted.',
    allowMultiple: 'Allow multiple answers',
    incomplete: 'Add a question and two options.',
    duplicate: 'Each option must be different.',
    selectOne: 'Select one',
    selectMany: 'Select one or more',
    resultsOffline: 'Reconnect to see the results',
    voters: (count: number): string => (count === 0 ? 'No votes yet' : `${count} voted`),
  },
  schedule: {
    title: 'Schedule message',
    editTitle: 'Edit scheduled message',
    action: 'Schedule',
    setReminder: 'Set reminder',
    messages: 'Scheduled',
    reminders: 'Reminders',
    custom: 'Date and time',
    saving: 'Saving…',
    sending: 'Sending…',
    offline: 'You’re offline. Reconnect to continue.',
    needsText: 'Write a message.',
    tooManyFiles: 'You can schedule up to 10 files.',
    signOutNote:
      'You can close Parley, but the message won’t be sent if you sign out on this device.',
    encrypted:
      'You can’t schedule messages in an end-to-end encrypted chat. Its keys can change before the message is due, and only your devices can encrypt. Keep your draft and choose “Remind me” on a message instead.',
    notStarted: 'Send a first message to start this chat. You can schedule messages after that.',
    noMessages: 'No scheduled messages. Choose “Schedule message” in the + menu of a chat.',
    noReminders: 'No upcoming reminders. Choose “Remind me” in a message’s menu, or type /remind.',
    loadFailed: 'Couldn’t load this list.',
    reschedule: 'Reschedule',
    sendNow: 'Send now',
    delete: 'Delete',
    confirmDelete: 'Confirm delete',
    view: 'View',
    reminder: 'You asked to be reminded about this message.',
    failed: 'A scheduled message wasn’t sent.',
    findFailed: 'Find it under Later › Scheduled.',
    notSent: (cause: string): string => `Not sent. ${cause}`,
    confirmed: (time: string): string => `Scheduled for ${time}`,
    files: (count: number): string => (count === 1 ? '1 file' : `${count} files`),
    upcoming: (count: number, time: string): string =>
      count === 1
        ? `Your message will be sent ${time}.`
        : `${count} scheduled messages. Next: ${time}.`,
    presets: {
      soon: 'In 20 minutes',
      hour: 'In 1 hour',
      tomorrow: 'Tomorrow',
      monday: 'Next week',
    },
    invalid: {
      range: 'Choose a time within the next year.',
      skipped: 'The clocks skip this time. Choose another.',
    },
    slowMode: 'Waiting for slow mode.',
    delayed: 'Delayed by a server problem. Parley will try again.',
    errors: {
      QUOTA_EXCEEDED:
        'You’ve reached the limit of 200 scheduled messages and reminders, or your file storage is full. Delete something first.',
      VERSION_CONFLICT: 'This was already sent, or changed on another device.',
      SESSION_REVOKED:
        'The device that scheduled it was signed out. Send it now, or edit it to schedule it again.',
      ENCRYPTION_MISMATCH:
        'This chat is now end-to-end encrypted. Copy the text and send it yourself.',
      CONVERSATION_CLOSED: 'This chat is archived or closed.',
      ROLE_REQUIRED: 'You aren’t allowed to post in this chat.',
      OUT_OF_ORDER: 'The server’s clock changed. Copy the text and send it yourself.',
      MESSAGE_UNKNOWN: 'The original message is no longer available.',
      TOO_OLD: 'The server couldn’t confirm the result. Check the chat before you send it again.',
    } as Readonly<Record<string, string>>,
  },
};
