/** Hides features that the server's operator has disabled, or that an application's policy forbids. */
import type { ChatFeature, Info, Permission } from '../../index.ts';
import { useClient, usePermissions, useStore } from '../../react.ts';

/** Without a conversation, a grant for any conversation is enough, and the application's disabled features are ignored. */
export type HasFeature = (feature: string, conversation?: Info) => boolean;

const GRANTS: Readonly<Record<string, Permission>> = {
  media: 'upload',
  cards: 'preview_links',
  scheduling: 'schedule',
};
const WORKSPACE_ONLY = /^(channels|customEmoji|invites|userGroups)$/;

/** Until the first connection, no feature is assumed to be disabled. The server rejects requests for unavailable features. */
export function useHasFeature(): HasFeature {
  const features = useStore(useClient().features);
  const permissions = usePermissions();
  return (feature, conversation) => {
    const permission = GRANTS[feature];
    if (permission !== undefined && !permissions.allows(permission, conversation)) return false;
    if (conversation && !permissions.isEnabled(feature as ChatFeature, conversation)) return false;
    if (permissions.confined && WORKSPACE_ONLY.test(feature)) return false;
    return features === undefined || features.has(feature);
  };
}
