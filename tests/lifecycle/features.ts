/** Every feature that stores data. The README explains how to add one. */
import {
  layouts,
  profiles,
  profileDetails,
  sessions,
  emailAndTwoFactor,
  singleSignOn,
  pushNotifications,
} from './features/accounts.ts';
import {
  adminConsole,
  reports,
  erasures,
  legalHolds,
  claimAddresses,
  importedHistory,
  auditLog,
} from './features/administration.ts';
import { applications, applicationQueries } from './features/applications.ts';
import { serverApi, bots, webhooks, consumerGroups, projections } from './features/backends.ts';
import {
  conversations,
  messageActions,
  groupDms,
  channels,
  guests,
  syncTokens,
  search,
  scheduledMessages,
  traffic,
  calls,
  encryptedChats,
} from './features/chat.ts';
import { attachments, emojiAndLogo } from './features/files.ts';
import { userGroups } from './features/user-groups.ts';
import { signupRequests } from './features/signups.ts';
import type { Feature } from './world.ts';

export const FEATURES: Readonly<Record<string, Feature>> = {
  layouts,
  profiles,
  profileDetails,
  sessions,
  emailAndTwoFactor,
  singleSignOn,
  pushNotifications,
  adminConsole,
  reports,
  erasures,
  signupRequests,
  legalHolds,
  claimAddresses,
  importedHistory,
  auditLog,
  serverApi,
  applications,
  applicationQueries,
  bots,
  webhooks,
  consumerGroups,
  projections,
  conversations,
  messageActions,
  groupDms,
  channels,
  guests,
  syncTokens,
  search,
  scheduledMessages,
  traffic,
  calls,
  encryptedChats,
  attachments,
  emojiAndLogo,
  userGroups,
};
