/** German strings for sign-in methods. */
import type { enAccount } from './en-account.ts';

export const deAccount: typeof enAccount = {
  secondAccount: {
    new: 'Du hast ein neues Konto',
    other: 'Diese Einladung gilt für ein anderes Konto',
    why: 'Wenn du im bisherigen Chat dieses Teams warst, sind deine Nachrichten in einem eigenen, importierten Konto.',
    how: 'Melde dich dafür ab und öffne deinen Einladungslink, den dein Admin erneut senden kann. Bei Single Sign-on muss dein Admin zuerst dieses Konto löschen.',
    stay: 'Mit diesem Konto fortfahren',
  },
  verifyEmail: 'Bestätige deine E-Mail-Adresse',
  sendingCode: 'Code wird gesendet …',
  resendCode: 'Erneut senden oder Adresse ändern',
  codeNotSent:
    'Die E-Mail konnte nicht gesendet werden. Versuche es erneut oder trage deine Adresse später in den Einstellungen ein.',
  skipEmail: 'Vorerst überspringen',
  checkMail: 'Prüfe dein Postfach',
  codeSent: (email) => `Wir haben einen Code an ${email} geschickt.`,
  linkSent:
    'Falls das Konto existiert und eine E-Mail-Adresse hinterlegt ist, haben wir einen Link zum Zurücksetzen gesendet.',
  code: 'Code',
  goOn: 'Weiter',
  confirm: 'Bestätigen',
  backToSignIn: 'Zurück zur Anmeldung',
  forgottenMore: 'Wir senden dir per E-Mail einen Link zum Zurücksetzen deines Passworts.',
  sendLink: 'Link senden',
  chooseNewPassword: 'Wähle ein neues Passwort',
  emailManaged:
    'Diese Adresse stammt aus deinem Firmenkonto. Wende dich an deinen Admin, um sie zu ändern.',
  emailNote:
    'Für Benachrichtigungen und zum Zurücksetzen deines Passworts. Andere sehen die Adresse nicht.',

  secondFactor: 'Bestätige deine Identität',
  secondFactorMore: 'Dein Konto ist mit Zwei-Faktor-Authentifizierung geschützt.',
  setUpFactor: 'Zwei-Faktor-Authentifizierung einrichten',
  setUpFactorMore:
    'Sie ist auf diesem Server Pflicht. Scanne den QR-Code mit einer Authenticator-App.',
  appCode: 'Bestätigungscode',
  orRecoveryCode: 'Du kannst auch einen Backup-Code verwenden.',
  recoveryCodeField: 'Backup-Code',
  noPasskey:
    'Der Passkey konnte nicht verwendet werden. Versuche es erneut oder gib einen Backup-Code ein.',
  pictureForApp: 'QR-Code für die Authenticator-App',
  typeSecret: 'Scannen klappt nicht? Gib diesen Schlüssel in der App ein:',
  recoveryCodes: 'Backup-Codes',
  recoveryCodesMore:
    'Mit diesen Codes kannst du dich anmelden, falls du deine Authenticator-App oder deinen Passkey verlierst. Jeder Code gilt einmal. Bewahre sie sicher auf: Sie werden nicht erneut angezeigt.',
  saveAsFile: 'Als Datei speichern',
  savedThem: 'Ich habe sie gespeichert',
  scanWithApp: 'Scanne den QR-Code mit einer Authenticator-App und gib den angezeigten Code ein.',
  factorsMore:
    'Schütze dein Konto zusätzlich zum Passwort mit einer Authenticator-App oder einem Passkey.',
  passwordForChanges: 'Erforderlich, um diese Einstellungen zu ändern.',
  addApp: 'Authenticator-App hinzufügen',
  addPasskey: 'Passkey hinzufügen',
  newRecoveryCodes: (left) => `Neue Backup-Codes (${left} übrig)`,
  factorKinds: { totp: 'Authenticator-App', passkey: 'Passkey' },
  addedOn: (when) => `Hinzugefügt ${when}`,
  removeFactor: (name) => `${name} entfernen`,
};
