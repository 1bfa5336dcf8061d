/** English strings for setting up the workspace. */

export const enSetup = {
  setupTitle: 'Set up your workspace',
  setupIntro: 'Name your workspace and create your admin account.',
  setupExpired: 'This setup link no longer works',
  setupExpiredMore:
    'If the server already has an admin, sign in. Otherwise, restart the server to get a new link.',
  setupUsernameTaken: 'This username is taken. Choose another one.',
  setupBadName: 'Use up to 50 ordinary characters.',
  createWorkspace: 'Create workspace',
  workspaceName: 'Workspace name',
  workspaceLogo: 'Workspace logo',
  addLogo: 'Add a logo (optional)',
  changeLogo: 'Change logo',
  removeLogo: 'Remove logo',
  badLogo: 'Can’t read this image. Choose a PNG, JPEG or WebP file.',
  workspaceType: 'Who it’s for',
  workspaceTypes: { team: 'A team', friends: 'Friends and family' },
  workspaceTypeNotes: {
    team: 'People start with a compact sidebar and notifications for DMs and mentions. They can change both.',
    friends:
      'People start with message bubbles and notifications for all messages. They can change both.',
  },
  workspaceTypeFixed: 'Set by PARLEY_WORKSPACE_TYPE in the server’s configuration.',
  whoCanSignUp: 'Who can sign up',
  signupChoices: {
    invite: 'Invited people',
    open: 'Anyone',
    closed: 'No one (admins create accounts)',
  },
  signupFixed:
    'Set by PARLEY_SIGNUP in the server’s configuration. You can override it later in Administration.',
  signupOpenNote:
    'Spam protection is on by default. In Administration, you can also require a verified email address or your approval.',
  setupImport: 'Import history',
  setupImportNote: 'From Slack or Mattermost. You upload the export next.',
  setupProgress: {
    creating: 'Creating #general…',
    created: 'Your workspace is ready. New members will join #general automatically.',
    failed:
      'Your workspace is ready, but #general couldn’t be created. You can create it under Channels.',
    skipped: 'Your workspace is ready.',
  },
};
