/** German strings for setting up the workspace. */
import type { enSetup } from './en-setup.ts';

export const deSetup: typeof enSetup = {
  setupTitle: 'Workspace einrichten',
  setupIntro: 'Benenne deinen Workspace und erstelle dein Admin-Konto.',
  setupExpired: 'Dieser Einrichtungslink ist ungültig',
  setupExpiredMore:
    'Wenn der Server schon einen Admin hat, melde dich an. Starte ihn sonst neu, um einen neuen Link zu erhalten.',
  setupUsernameTaken: 'Dieser Benutzername ist vergeben. Wähle einen anderen.',
  setupBadName: 'Verwende höchstens 50 gewöhnliche Zeichen.',
  createWorkspace: 'Workspace erstellen',
  workspaceName: 'Name des Workspace',
  workspaceLogo: 'Logo des Workspace',
  addLogo: 'Logo hinzufügen (optional)',
  changeLogo: 'Logo ändern',
  removeLogo: 'Logo entfernen',
  badLogo: 'Dieses Bild ist nicht lesbar. Wähle eine PNG-, JPEG- oder WebP-Datei.',
  workspaceType: 'Für wen',
  workspaceTypes: { team: 'Ein Team', friends: 'Freunde und Familie' },
  workspaceTypeNotes: {
    team: 'Alle starten mit kompakter Seitenleiste und Benachrichtigungen für Direktnachrichten und Erwähnungen. Beides lässt sich ändern.',
    friends:
      'Alle starten mit Sprechblasen und Benachrichtigungen für alle Nachrichten. Beides lässt sich ändern.',
  },
  workspaceTypeFixed: 'Durch PARLEY_WORKSPACE_TYPE in der Serverkonfiguration festgelegt.',
  whoCanSignUp: 'Wer sich registrieren darf',
  signupChoices: {
    invite: 'Eingeladene',
    open: 'Alle',
    closed: 'Niemand (Admins erstellen Konten)',
  },
  signupFixed:
    'Durch PARLEY_SIGNUP in der Serverkonfiguration festgelegt. Du kannst das später in der Verwaltung ändern.',
  signupOpenNote:
    'Der Spamschutz ist standardmäßig an. In der Verwaltung kannst du zusätzlich eine bestätigte E-Mail-Adresse oder deine Freigabe verlangen.',
  setupImport: 'Verlauf importieren',
  setupImportNote: 'Aus Slack oder Mattermost. Den Export lädst du im nächsten Schritt hoch.',
  setupProgress: {
    creating: '#general wird erstellt…',
    created: 'Dein Workspace ist bereit. Neue Mitglieder treten #general automatisch bei.',
    failed:
      'Dein Workspace ist bereit, aber #general konnte nicht erstellt werden. Du kannst den Kanal selbst anlegen.',
    skipped: 'Dein Workspace ist bereit.',
  },
};
