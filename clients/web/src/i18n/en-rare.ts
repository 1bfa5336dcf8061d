/** English strings for rarely used screens. */
import { enAccount } from './en-account.ts';
import { enCalls } from './en-calls.ts';
import { enChannels } from './en-channels.ts';
import { enComposer } from './en-composer.ts';
import { enWriting } from './en-writing.ts';
import { enEncryption } from './en-encryption.ts';
import { enMessages } from './en-messages.ts';
import { enThreads } from './en-threads.ts';
import { enNotifications } from './en-notifications.ts';
import { enUsers } from './en-users.ts';
import { enUserData } from './en-user-data.ts';
import { enAssistant } from './en-assistant.ts';
import { enSearch } from './en-search.ts';
import { enProfiles } from './en-profiles.ts';
import { enPrivacy } from './en-privacy.ts';
import { enSettings } from './en-settings.ts';
import { enSetup } from './en-setup.ts';

export const enRare = {
  ...enAccount,
  ...enCalls,
  ...enChannels,
  ...enComposer,
  ...enWriting,
  ...enEncryption,
  ...enMessages,
  ...enThreads,
  ...enNotifications,
  ...enUsers,
  ...enUserData,
  assistant: enAssistant,
  ...enSearch,
  profile: enProfiles,
  ...enPrivacy,
  ...enSettings,
  ...enSetup,
};
