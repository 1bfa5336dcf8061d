/** The console's English strings for each layout. The workspace layout calls groups channels. */
import type { Layout } from '@parley/react/internal/ui/layout.ts';
import { enAdmin } from './en-admin.ts';

const workspace: typeof enAdmin = {
  ...enAdmin,
  pages: { ...enAdmin.pages, groups: 'Channels' },
  group: 'Channel',
  findGroup: 'Channel name',
  noGroups: 'No channels.',
  removeFromGroup: 'Remove from channel',
  askRemoveMember: (name) => `Remove ${name} from this channel?`,
  askRemoveOwnerMore: 'They own this channel. You can assign a new owner on the channel’s page.',
  notInGroup: (name) => `${name} is no longer in this channel.`,
  makeGroupAdmin: 'Make channel admin',
  askMakeOwnerMore: 'Any current owner will become a channel admin.',
  noOwner: 'This channel has no owner. To assign one, choose Manage next to a member.',
  groupLink: 'Channel link to join (optional)',
  badGroupLink: 'Paste a link from “Invite by link” in the channel’s details.',
  features: { ...enAdmin.features, groups: 'Channels and group DMs', invites: 'Channel links' },
  settingTopics: { ...enAdmin.settingTopics, messages: 'Messages and channels' },
  settingTexts: {
    ...enAdmin.settingTexts,
    GROUP_MEMBERS_MAX: [
      'Maximum private channel size',
      'The number of members that a private channel can have.',
    ],
    CHANNEL_MEMBERS_MAX: [
      'Maximum public channel size',
      'The number of members that a public channel can have.',
    ],
    OIDC_CHAT_GROUPS: ['Channels synced from SSO'],
  },
};

export const enAdminLayouts: Record<Layout, typeof enAdmin> = { messenger: enAdmin, workspace };
