/** The console's German strings for each layout. */
import { deAdmin } from './de-admin.ts';
import type { enAdminLayouts } from './en-admin-layouts.ts';

const workspace: typeof deAdmin = {
  ...deAdmin,
  pages: { ...deAdmin.pages, groups: 'Kanäle' },
  group: 'Kanal',
  findGroup: 'Kanalname',
  noGroups: 'Keine Kanäle.',
  removeFromGroup: 'Aus dem Kanal entfernen',
  askRemoveMember: (name) => `${name} aus diesem Kanal entfernen?`,
  askRemoveOwnerMore:
    'Dieser Person gehört der Kanal. Auf der Kanalseite kannst du ihn neu übertragen.',
  notInGroup: (name) => `${name} ist nicht mehr in diesem Kanal.`,
  makeGroupAdmin: 'Zum Kanaladmin machen',
  makeOwner: 'Kanal übertragen',
  askMakeOwnerMore: 'Wem der Kanal bisher gehört, wird Kanaladmin.',
  noOwner:
    'Dieser Kanal gehört niemandem. Wähle „Verwalten“ neben einem Mitglied, um ihn zu übertragen.',
  groupLink: 'Kanallink zum Beitreten (optional)',
  badGroupLink: 'Füge einen Einladungslink aus den Details des Kanals ein.',
  features: { ...deAdmin.features, groups: 'Kanäle und Gruppennachrichten', invites: 'Kanallinks' },
  settingTopics: { ...deAdmin.settingTopics, messages: 'Nachrichten und Kanäle' },
  settingTexts: {
    ...deAdmin.settingTexts,
    GROUP_MEMBERS_MAX: [
      'Maximale Größe privater Kanäle',
      'So viele Mitglieder kann ein privater Kanal haben.',
    ],
    CHANNEL_MEMBERS_MAX: [
      'Maximale Größe öffentlicher Kanäle',
      'So viele Mitglieder kann ein öffentlicher Kanal haben.',
    ],
    OIDC_CHAT_GROUPS: ['Kanäle aus SSO'],
  },
};

export const deAdminLayouts: typeof enAdminLayouts = { messenger: deAdmin, workspace };
