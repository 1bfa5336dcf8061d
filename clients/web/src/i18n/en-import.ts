/** English strings for the console's import page. */

const format = (count: number): string => count.toLocaleString('en');

export const enImport = {
  steps: 'Import steps',
  stages: ['Upload', 'Review', 'Import', 'Invite'],
  choose: 'Upload your export',
  chooseNote:
    'Bring your people, channels and messages from Slack or Mattermost. You see a dry run before anything changes.',
  chooseFile: 'Choose file',
  dropFile: 'or drop the zip file here',
  howTo: 'How to get the export',
  sources: [
    [
      'Slack',
      'As a workspace owner or admin, open Workspace settings → Import/Export Data → Export. Slack emails you when the zip file is ready. Private channels and DMs are included only if your plan allows it.',
    ],
    ['Mattermost', 'Run this command, then get the zip file with mmctl export download:'],
  ],
  uploading: 'Uploading',
  keepOpen: 'Keep this tab open until the upload finishes.',
  bytesOf: (sent: string, all: string) => `${sent} of ${all}`,
  retrying: 'Connection lost. Retrying…',
  unreadable: 'Can’t read this file. Check that it hasn’t been moved, then choose it again.',
  proxyLimit:
    'A proxy in front of the server rejected the upload. Allow request bodies of 9 MB there.',
  resume: 'Continue the upload',
  resumeNote: (name: string, size: string) =>
    `The upload of ${name} (${size}) isn’t finished. Choose the same file to continue where it stopped.`,
  discard: 'Discard upload',
  checking: 'Checking the export',
  importing: 'Importing',
  keepsRunning: 'You can leave this page. The server continues, even after a restart.',
  activity: {
    starting: 'Starting…',
    verifying: 'Checking the file for damage…',
    reading: 'Reading the export…',
    files: 'Importing files…',
    finishing: 'Finishing…',
  },
  messagesOf: (done: number, total: number) => `${format(done)} of ${format(total)} messages`,
  failed: (name: string) => `Can’t import ${name}`,
  unchanged: 'Nothing was changed.',
  dryRun: 'Ready to import',
  dryRunNote: (name: string) => `This is a dry run of ${name}.`,
  kinds: {
    people: 'People and bots',
    conversations: 'Channels and DMs',
    messages: 'Messages',
    files: 'Files',
    reactions: 'Reactions',
    pins: 'Pins',
  },
  skipped: (count: number) => `${format(count)} skipped`,
  losses: 'Not imported',
  lossesNote: 'Fix these first if you can. A second import can’t add everything later.',
  warnings: 'Left out or changed',
  accounts: 'Accounts',
  accountsNote: 'If you imported this workspace before, make the same choices again.',
  own: 'Who are you in this export?',
  notInExport: 'I’m not in this export',
  ownNote: 'Your account gets this person’s messages, channels and DMs.',
  ownNone: 'Your account stays separate from everyone in the export.',
  taken: (count: number) =>
    count === 1
      ? '1 username already exists here'
      : `${format(count)} usernames already exist here`,
  takenSame: 'Same people: give the existing accounts their history',
  takenNew: (example: string) => `Different people: create new accounts, such as ${example}`,
  takenRequired: 'Choose whether the existing usernames belong to the same people.',
  unclear: (count: number) => `Unclear access (${format(count)})`,
  unclearNote: 'Some people have access here that this export doesn’t give them.',
  unclearRemove: 'Remove their access before adding messages',
  unclearKeep: 'Keep their access, including to the new messages',
  unclearRequired: 'Choose whether to keep or remove the unclear access.',
  sameSource: 'This export is from the same server as the earlier one',
  sameSourceNote: (count: number) =>
    `People who match an earlier import (${format(count)}) keep their accounts, which get their DMs from this export. To import another server, run “parley import” with --source.`,
  sameSourceRequired: 'Confirm that this export is from the same server as the earlier one.',
  guests: (count: number) => `Give guests full accounts (${format(count)})`,
  guestsNote: 'A full account can find and message everyone. Otherwise, guests start disabled.',
  options: 'Options',
  fetch: 'Fetch linked files, photos and emoji',
  fetchNote: (count: number) =>
    `The export only links to these (${format(count)} found). Turn this on to download them from Slack. Files can’t be added later.`,
  token: 'Slack token (optional)',
  tokenNote:
    'Custom emoji and protected files need a token with the scopes emoji:read and files:read. Add users:read and users:read.email to fetch email addresses that the export omits. The token is deleted when the import ends.',
  replace: (names: string) => `Replace ${names}`,
  replaceNote:
    'Nobody has posted there yet. The empty channel is archived, and the imported one takes its name.',
  renamed: (names: string) =>
    `Already in use here: ${names}. The imported channel gets a number after its name.`,
  authors: 'Add authors to chats without members',
  authorsNote: (count: number) =>
    `Otherwise, nobody can read the private chats that have no member list (up to ${format(count)}).`,
  start: 'Start import',
  stop: 'Stop import',
  stopQuestion: 'Stop the import?',
  stopFollows: 'What has been imported stays. Upload the export again to continue.',
  stopped: 'The import stopped',
  stoppedNext: 'Start it again to continue. Nothing is imported twice.',
  done: 'Import complete',
  donePartly: 'Import complete, with some items skipped',
  doneNext: 'Next, send everyone a link to claim their account.',
  invite: 'Invite people',
  result: 'Imported',
  another: 'Import a newer export',
  anotherNote: 'A later export of the same workspace adds what is new and updates who has access.',
};
