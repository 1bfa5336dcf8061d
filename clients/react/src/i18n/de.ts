/** All German strings. */
import { deChat } from './de-chat.ts';
import { deRare } from './de-rare.ts';
import type { Strings } from './strings.ts';

export const de: Strings = {
  ...deChat,
  ...deRare,
  emojiData: 'de',
  revealShort: 'Anzeigen',
  concealShort: 'Verbergen',
  showPassword: 'Passwort anzeigen',
  hidePassword: 'Passwort verbergen',
  commonPassword:
    'Dieses Passwort ist leicht zu erraten. Wähle ein anderes, zum Beispiel mehrere zufällige Wörter.',
  forOperator: (fix) => `Für deinen Admin: ${fix}.`,

  reasons: {
    LOGIN_FAILED: 'Benutzername oder Passwort ist falsch.',
    USERNAME_TAKEN: 'Dieser Benutzername ist vergeben. Wenn er dir gehört, melde dich an.',
    WEAK_PASSWORD: 'Wähle ein stärkeres Passwort (8–128 Zeichen).',
    SIGNUP_CLOSED: 'Die Registrierung ist auf diesem Server deaktiviert.',
    NOT_ADMITTED: 'Dein Konto hat keinen Zugriff auf diesen Server.',
    STEP_EXPIRED: 'Diese Anfrage ist abgelaufen oder bereits abgeschlossen. Beginne von vorn.',
    CODE_WRONG: 'Dieser Code ist falsch oder wurde bereits verwendet.',
    STEP_UP_REQUIRED: 'Melde dich auf diesem Gerät erneut an, um fortzufahren.',
    RATE_LIMITED: 'Zu viele Versuche. Versuche es in einer Minute erneut.',
    SHARD_UNAVAILABLE:
      'Einige Chats sind vorübergehend nicht verfügbar. Versuche es später noch einmal.',
    OVERLOADED: 'Der Server ist ausgelastet. Versuche es gleich noch einmal.',
    BACKEND_UNAVAILABLE: 'Der Server ist nicht erreichbar. Versuche es gleich noch einmal.',
    SESSION_REVOKED: 'Dieses Gerät wurde abgemeldet.',
    WIPE_FAILED:
      'Du bist abgemeldet, aber deine Nachrichten sind vielleicht noch in diesem Browser. Lösche die Websitedaten, um sie zu entfernen.',
    REFRESH_REUSED: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    TOKEN_EXPIRED: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    TOKEN_INVALID: 'Deine Sitzung ist beendet. Melde dich erneut an.',
    DEVICE_UNKNOWN: 'Dieses Gerät wurde entfernt. Melde dich neu an.',
    ACCOUNT_SUSPENDED: 'Dieses Konto ist gesperrt.',
    BAD_FIELD: 'Eine der Eingaben ist ungültig.',
    BAD_TEXT: 'Der Text ist leer, zu lang oder enthält ungültige Zeichen.',
    PAYLOAD_TOO_LARGE: 'Das ist zu groß zum Senden.',
    QUOTA_EXCEEDED: 'Ein Limit ist erreicht. Entferne zuerst etwas oder frage deinen Admin.',
    MEDIA_TYPE: 'Dieser Dateityp ist nicht erlaubt.',
    MEDIA_UNKNOWN: 'Diese Datei ist nicht mehr verfügbar.',
    CORRUPT_ENTRY: 'Die Datei ist beschädigt.',
    NOT_A_MEMBER: 'Du bist nicht mehr Mitglied dieses Chats.',
    CONVERSATION_UNKNOWN: 'Chat nicht gefunden.',
    CONVERSATION_CLOSED: 'Dieser Chat ist geschlossen.',
    ROLE_REQUIRED: 'Dazu fehlt dir die Berechtigung.',
    BLOCKED: 'Nachrichten zwischen dir und dieser Person sind blockiert.',
    GROUP_FULL: 'Dieser Chat ist voll.',
    INVITE_UNKNOWN: 'Dieser Link ist ungültig oder wurde widerrufen.',
    INVITE_EXPIRED: 'Dieser Link ist abgelaufen. Bitte um einen neuen.',
    SLOW_MODE: 'Der langsame Modus ist aktiv. Warte kurz, bevor du wieder schreibst.',
    LAST_OWNER: 'Dieser Chat braucht einen Inhaber. Ernenne zuerst eine andere Person.',
    USER_UNKNOWN: 'Benutzer nicht gefunden.',
    MESSAGE_UNKNOWN:
      'Diese Nachricht ist noch nicht geladen. Scrolle zu ihr und versuche es erneut.',
    TARGET_DELETED: 'Die Nachricht wurde inzwischen gelöscht.',
    EDIT_WINDOW_PASSED: 'Diese Nachricht kann nicht mehr bearbeitet werden.',
    DEADLINE: 'Konnte nicht innerhalb von 24 Stunden zugestellt werden.',
    CANCELED: 'Abgebrochen.',
    COMMIT_UNKNOWN: 'Der Versand konnte nicht bestätigt werden.',
    ORIGIN_DENIED:
      'Der Server erlaubt keinen Zugriff über diese Adresse. Bitte deinen Admin, PARLEY_PUBLIC_URL zu setzen.',
    CLIENT_TOO_OLD: 'Diese Seite ist veraltet. Lade sie neu.',
    PROTOCOL_UNSUPPORTED: 'Diese Seite passt nicht zur Serverversion. Lade sie neu.',
    MESSAGE_REFUSED: 'Diese Nachricht ist auf diesem Server nicht erlaubt.',
    KEYS_EXHAUSTED: 'Jemand in diesem Chat muss erst Parley öffnen, um das lesen zu können.',
    ENCRYPTION_MISMATCH:
      'Dieser Chat ist verschlüsselt, aber nicht alle können die Verschlüsselung nutzen.',
    FEATURE_DISABLED: 'Diese Funktion ist auf diesem Server deaktiviert.',
  },
  otherwise: 'Etwas ist schiefgelaufen. Versuche es erneut.',
};
