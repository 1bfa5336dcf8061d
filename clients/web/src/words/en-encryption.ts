/** Texts about end-to-end encryption, in English. */

export const enEncryption = {
  // What is true of a conversation
  encryption: 'Encryption',
  notEncrypted: 'Not end-to-end encrypted',
  twoRead: (name: string) =>
    `Only your devices and those of ${name} can read what is written here.`,
  membersRead: 'Only the devices of its members can read what is written here.',
  onlyYouRead: 'Only your devices can read what is written here.',
  serverSees:
    'Whoever runs this server still sees who writes to whom, when, how much, and whether there are files.',
  encryptedFromStart:
    'It is encrypted from the first message on, if all devices of both of you can read that.',
  serverReads: 'Whoever runs this server can read what is written here.',
  plainByServer: 'This server does not offer it.',
  plainByYou:
    'One of your devices cannot read encrypted messages yet: open Parley there, or sign it out in the settings.',
  plainByOther: (name: string) => `${name} has a device that cannot read encrypted messages yet.`,
  plainByAge:
    'The first message decides, and not all devices of both of you could encrypt then. This conversation stays as it is.',

  // Groups
  encryptGroupNote:
    'Only its members’ devices can read what is written, and what the group is called. Guests and bots without keys cannot take part. This cannot be changed later.',
  noKeysYet: (name: string) => `${name} cannot read this until they have opened Parley once.`,
  botInTheWay: (name: string) => `${name} is a bot that cannot read encrypted groups.`,
  newMembersRead: 'New people can read what comes after them: the group is encrypted.',
  pictureIsSeen: 'Whoever runs this server sees the picture.',
  noGuestsHere: 'The group is encrypted, which takes an account.',

  // Out of an encrypted conversation
  askForwardOut: 'Forward it to where it is not encrypted?',
  askForwardOutMore: 'Whoever runs this server can read it there.',
  reportSealedNote:
    'Whoever runs this server reads it, and this one message: your device shows it to them, with proof of who wrote it.',
  encryptedDataNote:
    'Encrypted chats are not in it: the server cannot read them. This device saves them, without their files.',
  exportEncrypted: 'Save encrypted chats',
  lockedData: 'Encrypted chats are not in it, and this device cannot read them yet.',

  // Safety numbers
  safetyNumber: 'Safety number',
  safetyNumberOf: (name: string) => `Safety number with ${name}`,
  howToCompare: (name: string) =>
    `Compare it with the one that ${name} sees, side by side or on the phone. If they are the same, nobody reads along.`,
  markCompared: 'Mark as compared',
  youCompared: 'You compared it.',
  undo: 'Undo',

  // A device that cannot read yet
  unlockTitle: 'Read your messages here',
  unlockWhy: 'Your encrypted messages are still closed on this device.',
  codeOfThisDevice: 'Code of this device',
  linkSteps:
    'On a device that you already use, open Settings, then Encryption, and type this code:',
  waitingForDevice: 'Waiting for your other device…',
  useRecoveryCode: 'Use the recovery code',
  recoveryCodeHint: '24 letters and digits. Spaces and small letters do not matter.',
  wrongRecoveryCode: 'That is not your recovery code. Compare it letter by letter.',
  beginAnew: 'Begin anew',
  askBeginAnew: 'Begin anew, with nothing from before?',
  askBeginAnewMore:
    'What was encrypted until now stays closed on this device for good. Those you write to are told that your safety number changed, and your other devices have to be let in again.',
  later: 'Later',
  oneMoment: 'One moment…',

  // Settings
  aboutEncryption:
    'New chats of two are end-to-end encrypted, and groups if their maker chooses it. This is new, and nobody independent has audited it yet.',
  recoveryMissing:
    'If you lose all your devices, nothing else brings your encrypted messages back.',
  recoveryThere: 'You have one. If you make a new one, the old one ends.',
  makeRecoveryCode: 'Make a recovery code',
  makeNewCode: 'Make a new code',
  recoveryOnce:
    'It is shown this once. Keep it where nobody else looks: whoever has it and your password reads everything.',
  recoveryOf: (username: string, server: string) =>
    `Parley recovery code of ${username} at ${server}`,
  recoveryUse: 'After signing in on a new device, choose “Use the recovery code”.',
  print: 'Print',
  letIn: 'Let in another device',
  codeOfNewDevice: 'Code that the new device shows',
  letInNote: 'Only type a code that you see on a device of your own: it will read everything.',
  letItIn: 'Let in',
  deviceIsIn: 'It is in, and reads your encrypted messages.',
  noSuchDevice: 'None of your devices shows this code. Compare it letter by letter.',
  changingKeys: 'Your encryption keys are being changed…',
  keysChanged: 'Your encryption keys are changed: what is written from now on stays closed there.',
  keysNotChanged: 'Your encryption keys are not changed yet.',
  codeEnded: 'Your recovery code ended with the old ones.',
};
