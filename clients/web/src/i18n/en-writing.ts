/** English strings for the formatting toolbar, commands and file previews. */
export const enWriting = {
  writing: {
    tools: {
      bold: 'Bold',
      italic: 'Italic',
      strike: 'Strikethrough',
      code: 'Code',
      bullet: 'List',
      link: 'Link',
      quote: 'Quote',
      mention: 'Mention someone',
    },
    linkLabel: 'text',
    emptyPreview: 'Your formatted message will appear here.',
    unknownCommand: 'Unknown command',
    notACommand: (name: string): string =>
      `${name} isn’t a command in this chat. If you send it as a message, everyone here will see it.`,
    sendAsMessage: 'Send as message',
    keepEditing: 'Keep editing',
    remind: {
      about: 'Remind me about',
      savedIn: 'The text is saved in Note to self. Nothing is posted in this chat.',
      notEncrypted:
        'The text is saved in Note to self, outside this encrypted chat. Unless you’ve encrypted Note to self, the server can read it.',
      unavailable: 'Reminders aren’t available for your account. Nothing was posted.',
      confirmed: (time: string): string => `Reminder set for ${time}`,
      problems: {
        time: 'Parley isn’t sure when to remind you. Choose a time below.',
        text: 'Write what to remind you about.',
        recipient: 'You can set reminders only for yourself. To remind others, schedule a message.',
        recurring: 'Reminders don’t repeat. Choose a single time below.',
      },
    },
    file: {
      download: 'Download',
      partial: (size: string): string => `Showing the first ${size}.`,
      tooLarge: (size: string): string =>
        `Files over ${size} have no preview. Download it instead.`,
      empty: 'This file is empty.',
      binary: 'This isn’t a text file. Download it to open it in another app.',
      damaged: 'This PDF is damaged and can’t be shown. Download it to try another app.',
      locked: 'This PDF is password-protected. Download it to open it.',
      oldBrowser: 'This browser is too old to preview PDFs. Update it, or download the file.',
      noViewer: 'Couldn’t load the PDF viewer. Reload the page, or download the file.',
      page: (number: number, count: number): string => `Page ${number} of ${count}`,
      previousPage: 'Previous page',
      nextPage: 'Next page',
    },
  },
};
