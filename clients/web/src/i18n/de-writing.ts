/** German strings for the formatting toolbar, commands and file previews. */
export const deWriting = {
  formatting: 'Formatierung',
  showPreview: 'Vorschau',
  cardStatus: { red: 'Problem', yellow: 'Warnung', green: 'OK' },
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
      oldBrowser:
        'Dieser Browser ist zu alt für die PDF-Vorschau. Aktualisiere ihn oder lade die Datei herunter.',
      noViewer:
        'Die PDF-Anzeige konnte nicht geladen werden. Lade die Seite neu oder die Datei herunter.',
      page: (number: number, count: number): string => `Seite ${number} von ${count}`,
      previousPage: 'Vorherige Seite',
      nextPage: 'Nächste Seite',
    },
  },
};
