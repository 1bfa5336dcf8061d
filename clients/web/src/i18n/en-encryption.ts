/** English strings for end-to-end encryption. */

export const enEncryption = {
  // Encryption status of a conversation
  encryption: 'Encryption',
  notEncrypted: 'Not end-to-end encrypted',
  twoRead: (name: string) => `Only you and ${name} can read these messages.`,
  membersRead: 'Only members can read these messages.',
  onlyYouRead: 'Only you can read these messages.',
  serverSees:
    'Your server admin can still see who you message and when, how large your messages are, and whether they have attachments.',
  searchReachesServer:
    'Encrypted messages are searched on this device. Your search terms are still sent to the server to find people and unencrypted messages.',
  turnOnEncryption: 'Turn on encryption',
  askEncrypt: 'Turn on end-to-end encryption?',
  askEncryptMore:
    'New messages will only be readable on members’ linked devices and won’t have link previews. Earlier messages won’t be encrypted. This can’t be undone.',
  linkToEncrypt: 'Link this device first, in Settings → Encryption.',
  lockoutUnlinked: (name: string) =>
    `${name} uses a device that isn’t linked. They can’t read or reply on it until they link it or reset encryption.`,
  lockoutStranded: (name: string) =>
    `${name} may be locked out, because none of their signed-in devices has their keys. Ask them to open Settings → Encryption first.`,
  lockoutOthers: (count: number) =>
    count === 1 ? 'One other member may be affected.' : `${count} other members may be affected.`,
  lockoutUnknown: 'Couldn’t check whether everyone can read encrypted messages.',
  askEncryptGroup: 'Guests and webhooks aren’t supported.',
  adminsCanEncrypt: 'This chat’s admins can turn on encryption.',
  memberHasNoKeys: (name: string) =>
    `${name} doesn’t have encryption keys yet. Ask them to open Parley, then try again.`,
  removeGuestFirst: (name: string) =>
    `${name} is a guest, and guests can’t use encryption. Remove all guests first.`,
  removeBotFirst: (name: string) =>
    `${name} is a bot that can’t read encrypted messages. Remove it first.`,
  tooLargeToEncrypt: (max: string) =>
    `This chat is too large. Encrypted chats can have up to ${max} members.`,
  encryptedFromStart:
    'This chat will be encrypted from the first message if everyone’s devices support it.',
  serverReads: 'Your server admin can read messages in this chat.',
  plainByServer: 'Encryption isn’t available on this server.',
  plainByYou:
    'One of your devices can’t read encrypted messages yet. Open Parley on it, or sign it out in Settings.',
  plainByOther: (name: string) => `${name} has a device that can’t read encrypted messages yet.`,
  plainByAge: 'This chat started without encryption.',

  // Groups
  unlistedReader: 'Can read new messages, but isn’t on the server’s member list.',
  formerReaders: 'Former members who could read earlier messages',
  encryptGroupNote:
    'Only members can see the name and messages. Guests and bots without encryption keys can’t join. You can’t change this later.',
  noKeysYet: (name: string) =>
    `${name} needs to open Parley before they can read encrypted messages.`,
  botInTheWay: (name: string) => `${name} is a bot that can’t read encrypted messages.`,
  newMembersRead: 'This chat is encrypted, so new members can’t see earlier messages.',
  pictureIsSeen: 'Your server admin can see this photo.',
  guestLinkRequired: 'You need an account to join with this link.',
  noGuestsHere: 'You need an account to join this encrypted chat.',

  // Sharing content outside an encrypted conversation
  askForwardOut: 'Forward to an unencrypted chat?',
  askForwardOutMore: 'Your server admin will be able to read it.',
  encryptedDataNote:
    'The export doesn’t include encrypted chats because the server can’t read them. You can save them from this device, without attachments.',
  exportEncrypted: 'Save encrypted chats',
  lockedData: 'The export doesn’t include encrypted chats, and this device can’t read them yet.',

  // Safety numbers
  safetyNumber: 'Safety number',
  safetyNumberOf: (name: string) => `Safety number with ${name}`,
  howToCompare: (name: string) =>
    `Compare this number with the one ${name} sees, in person or on a call. If the numbers match, your chat is secure.`,
  markCompared: 'Mark as verified',
  youCompared: 'Marked as verified.',
  undo: 'Undo',

  // Unlinked devices
  unlockTitle: 'Link this device',
  unlockWhy: 'This device must be linked before it can use encrypted chats.',
  codeOfThisDevice: 'This device’s code',
  linkSteps:
    'Or, on your other device, open Settings → Encryption → Link a device and enter this code:',
  waitingForDevice: 'Waiting for your other device…',
  noLinkedDevice:
    'You’re signed out on all your linked devices. If your session expired on one of them, sign in there again to link this one.',
  resetWithoutCode:
    'You don’t have a recovery key. If you can’t use a linked device, reset encryption to read new messages. Earlier encrypted messages can’t be recovered.',
  useRecoveryCode: 'Use recovery key',
  recoveryCodeHint: '24 letters and digits. Spaces and capitalization don’t matter.',
  wrongRecoveryCode: 'Incorrect recovery key. Check it and try again.',
  beginAnew: 'Reset encryption',
  askBeginAnew: 'Reset encryption?',
  askBeginAnewMore:
    'You will permanently lose access to your earlier encrypted messages on this device. Your contacts will see that your safety number changed, and you’ll need to link your other devices again.',
  later: 'Later',

  // Settings
  aboutEncryption:
    'To turn on end-to-end encryption, open a chat’s details. Encryption is in beta and has not been independently audited.',
  recoveryMissing:
    'If you lose all your devices, you need a recovery key to restore your encrypted messages.',
  recoveryThere: 'You have a recovery key. If you create a new one, the old one will stop working.',
  makeRecoveryCode: 'Create a recovery key',
  makeNewCode: 'Create a new recovery key',
  recoveryOnce:
    'This key is shown only once. Store it somewhere safe: anyone with this key and your password can read your encrypted messages.',
  recoveryOf: (username: string, server: string) =>
    `Parley recovery key for ${username} on ${server}`,
  recoveryUse: 'After signing in on a new device, choose “Use recovery key”.',
  print: 'Print',
  letIn: 'Link a device',
  linkQrCode: 'QR code for linking a device',
  scanWithExisting: 'Scan this QR code with a device where you already use Parley.',
  scanWithNew: 'Scan this QR code with your new device, then sign in on it.',
  askScanned: 'Did you scan this code from your own device?',
  askScannedMore:
    'Don’t continue if someone sent you this link. They could gain access to your encrypted messages.',
  continueLinking: 'Continue',
  approveOnOtherDevice: 'Approve this request on the device showing the QR code.',
  askApprove: (name: string) => `Link “${name}”?`,
  askApproveMore:
    'It will be able to read all your encrypted chats. Only continue if it’s your device and you have it in front of you.',
  noWaitingDevice:
    'No device is waiting to be linked with this code. Make sure both devices use the same account, then scan again.',
  cannotApproveHere:
    'This browser isn’t linked, so it can’t approve another device. On a linked device, open Settings → Encryption → Link a device and enter this code:',
  otherDevices: 'Other devices',
  otherDevicesNote: 'Each device must be linked once before it can read your encrypted chats.',
  askSignOutEndsCode: 'Sign out and invalidate your recovery key?',
  askSignOutEndsCodeMore:
    'Signing out another device changes your encryption keys, so your recovery key stops working. You can create a new one right afterwards.',
  askSignOutLosesKeys: 'Sign out and lose your encrypted messages?',
  askSignOutLosesKeysMore:
    'Signing out deletes your encryption keys, drafts and unsent messages from this device. Without a recovery key or another linked device, you can never read your encrypted messages again.',
  signOutAnyway: 'Sign out anyway',
  linkAgain:
    'To read encrypted chats here again, you’ll need another linked device or your recovery key.',
  codeOfNewDevice: 'Or enter the code from the new device',
  enterOrScanCode:
    'If this was you, enter the code shown on that device, or scan its QR code with your camera. If it wasn’t you, change your password.',
  codeFromDevice: 'Code from the new device',
  letInNote:
    'Only enter a code from your own device. That device will be able to read all your encrypted chats.',
  letItIn: 'Link device',
  deviceIsIn: 'Device linked.',
  noSuchDevice: 'This code doesn’t match any of your devices. Check it and try again.',
  signedOutWithKeys: 'Signed out. May still have your encryption keys.',
  signedOutWithKeysNote:
    'A signed-out device may still have your keys unless you signed out on the device itself. Remove any device you no longer have.',
  removeKeyHolder: 'Remove',
  removeKeyHolderNamed: (name: string) => `Remove ${name}`,
  otherDevicesRemoved:
    'Your encryption keys have changed. Link your other devices again to read encrypted chats on them.',
  changingKeys: 'Changing your encryption keys…',
  keysChanged: 'Your encryption keys have changed. Removed devices can’t read new messages.',
  keysNotChanged: 'Your encryption keys haven’t changed yet.',
  codeEnded: 'Your recovery key no longer works.',
  passwordEndsCode:
    'Changing your password also changes your encryption keys, so your recovery key stops working. You can create a new one right afterwards.',
};
