/** All German UI strings. */
import { de as shared } from '@parley/react/internal/i18n/de.ts';
import { deAccount } from './de-account.ts';
import { deChannels } from './de-channels.ts';
import { deEncryption } from './de-encryption.ts';
import { deNotifications } from './de-notifications.ts';
import { deUsers } from './de-users.ts';
import { deUserData } from './de-user-data.ts';
import { deSearch } from './de-search.ts';
import { deProfiles } from './de-profiles.ts';
import { dePrivacy } from './de-privacy.ts';
import { deSettings } from './de-settings.ts';
import { deSetup } from './de-setup.ts';
import type { Strings } from './strings.ts';

export const de: Strings = {
  ...shared,
  ...deAccount,
  ...deChannels,
  ...deEncryption,
  ...deNotifications,
  ...deUsers,
  ...deUserData,
  ...deSearch,
  profile: deProfiles,
  views: { ...shared.views, dms: 'DMs', more: 'Mehr' },
  unreadBeyond: {
    above: (count) => `${count} ungelesen weiter oben`,
    below: (count) => `${count} ungelesen weiter unten`,
  },
  ...dePrivacy,
  ...deSettings,
  ...deSetup,
  alreadyLinked: 'Dieses Gerät ist bereits verknüpft.',
  deviceWantsLink: (name) =>
    `${name || 'Ein neues Gerät'} möchte auf deine verschlüsselten Chats zugreifen.`,
  ignoreDevice: 'Ignorieren',
  reviewDevice: 'Prüfen',
  unlocked: 'Du kannst deine verschlüsselten Nachrichten jetzt auf diesem Gerät lesen.',
  recoveryCode: 'Wiederherstellungsschlüssel',
  askRecovery: 'Wiederherstellungsschlüssel erstellen, falls du deine Geräte verlierst?',
  noThanks: 'Nein, danke',
  makeCode: 'Schlüssel erstellen',

  opening: 'Parley wird geöffnet',
  welcomeAboard: (name) => `Willkommen bei ${name}`,
  signInTitle: (name) => `Bei ${name} anmelden`,
  youAreFirst: 'Du bist die erste Person hier.',
  makeAccount: 'Erstelle ein Konto, um loszulegen.',
  importNotice:
    'Warst du im bisherigen Chat dieses Teams? Dann hast du schon ein Konto. Bitte deinen Admin um den Link dazu.',
  importUnlinked:
    'Du hast anscheinend ein importiertes Konto. Nutze deinen Einladungslink oder dein Passwort, oder bitte deinen Admin um einen neuen Link.',
  awaited: 'Deine Nachrichten sind schon hier. Wähle ein Passwort.',
  setPassword: 'Passwort festlegen',
  havePassword: 'Du hast schon ein Passwort?',
  signIn: 'Anmelden',
  createAccount: 'Konto erstellen',
  createAnAccount: 'Konto erstellen',
  newHere: 'Neu hier?',
  haveAccount: 'Du hast schon ein Konto?',
  or: 'oder',
  signInWith: (provider) => `Mit ${provider} anmelden`,
  signInElsewhere: 'Mit Firmenkonto anmelden',
  providerAway:
    'Die Anmeldeseite deiner Firma ist nicht erreichbar. Versuche es gleich noch einmal.',
  linkNeeded:
    'Du brauchst eine Einladung. Öffne deinen Einladungslink und melde dich dann an. Ist er nicht mehr gültig, bitte um einen neuen.',
  forgotten: 'Passwort vergessen?',
  askAdminForReset:
    'Dieser Server kann keine E-Mails senden. Bitte deinen Admin, dein Passwort zurückzusetzen.',
  usePasskey: 'Passkey verwenden',
  passkeyNeedsPassword:
    'Dein Passwort wurde geändert. Melde dich einmal damit an, bevor du den Passkey verwendest.',
  unknownPasskey: 'Zu diesem Passkey wurde kein Konto gefunden.',
  emailAddress: 'E-Mail-Adresse',
  emailOf: (domains) => `Verwende deine Adresse bei ${domains.join(' oder ')}.`,
  badEmail: 'Diese E-Mail-Adresse ist ungültig oder nicht erreichbar.',
  emailNotes: {
    optional: 'Optional. Für Benachrichtigungen und zum Zurücksetzen deines Passworts.',
    email: 'Wir senden dir einen Bestätigungscode.',
    approval: 'Optional. Nach der Freigabe erhältst du eine E-Mail.',
  },
  providerEmailNeeded:
    'Dein Konto braucht eine bestätigte E-Mail-Adresse, die dieser Server zulässt.',
  approvalNotice: 'Ein Admin gibt jedes neue Konto frei.',
  waitingForApproval: 'Warten auf Freigabe',
  approvalStates: {
    waiting:
      'Deine Anfrage wurde gesendet. Du kannst dich anmelden, sobald ein Admin sie freigibt.',
    rejected:
      'Ein Admin hat deine Registrierung abgelehnt. Bitte um eine Einladung, um beizutreten.',
  },
  tooManyAttempts: (minutes) => `Zu viele Versuche. Versuche es in ${minutes} Minuten erneut.`,
  approvalsFull: (limit) =>
    `Das Limit von ${limit} nicht freigegebenen Registrierungen ist erreicht. Versuche es später oder bitte einen Admin um eine Einladung.`,
  wrongDomain: 'Verwende eine E-Mail-Adresse einer zugelassenen Domain.',
  yourName: 'Dein Name',
  username: 'Benutzername',
  usernameOrEmail: 'Benutzername oder E-Mail-Adresse',
  usernameNote: '3–50 Zeichen: a–z, 0–9, Punkt, Bindestrich, Unterstrich.',
  password: 'Passwort',
  passwordNote: 'Mindestens 8 Zeichen.',
  invitationCode: 'Einladungscode',
  invitationNote: 'Füge den Code oder Link von deinem Admin ein.',
  inviteOnlyNotice:
    'Für ein Konto auf diesem Server brauchst du einen Einladungscode von einem Admin.',
  typeCode: 'Gib deinen Einladungscode ein.',
  typePassword: 'Gib dein Passwort ein.',
  badUsername: 'Verwende 3–50 Zeichen: a–z, 0–9, Punkt, Bindestrich, Unterstrich.',
  codeMissing: 'Die Registrierung ist nur mit Einladung möglich. Gib deinen Einladungscode ein.',
  codeUnknown: 'Diese Einladung ist ungültig oder wurde bereits verwendet. Bitte um eine neue.',
  originDenied: 'Der Server erlaubt keinen Zugriff über diese Adresse.',

  nothingOpenMore: 'Öffne einen Chat aus der Liste oder starte einen neuen.',
  newConversation: 'Neuer Chat',
  find: 'Suchen',
  findPeople: 'Personen, Chats und Nachrichten suchen',
  searchChat: 'Diesen Chat durchsuchen',
  startCall: (video) => `${video ? 'Video' : 'Sprach'}anruf`,
  joinCall: 'Anruf beitreten',
  callUnavailable: 'Der Anruf ist fehlgeschlagen. Prüfe deine Verbindung und versuche es erneut.',
  endFinding: 'Suche beenden',
  show: 'Anzeigen',
  cannotLookUp: 'Die Personensuche ist gerade nicht verfügbar.',
  looking: 'Suche läuft…',
  details: 'Details',
  membersAndDetails: 'Mitglieder und Details',
  closeDetails: 'Details schließen',
  memberCount: (count) => `${count} ${count === 1 ? 'Mitglied' : 'Mitglieder'}`,
  forwardDisappearing: 'Diese Nachricht verschwindet. Die weitergeleitete Kopie bleibt erhalten.',
  forwardedTo: 'Weitergeleitet.',
  noThreads: 'Noch keine Threads',
  noThreadsHint:
    'Hier erscheinen Threads, an denen du beteiligt bist, denen du folgst oder in denen du erwähnt wirst.',
  threadsOffline: 'Deine Threads werden geladen, sobald du wieder verbunden bist.',
  moreThreads: 'Weitere Threads anzeigen',

  settings: 'Einstellungen',
  notifications: 'Benachrichtigungen',
  askNotifications: 'Bei neuen Nachrichten benachrichtigen?',
  askReload: 'Seite neu laden? Deine Entwürfe und ungesendeten Nachrichten können verloren gehen.',
  turnOn: 'Aktivieren',
  notNow: 'Nicht jetzt',
  browserTooOld:
    'Dieser Browser ist zu alt für Parley. Aktualisiere auf Chrome oder Edge 120, Firefox 125, Safari 17 oder neuer.',
};
