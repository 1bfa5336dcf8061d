/** Fetches the preview of a group invitation, which the server returns to anyone who has the link. */
import type { InvitePreview } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { useRequest } from '@parley/react/internal/ui/use-request.ts';
import { getMetadata } from '@parley/react/internal/text/reason-text.ts';
import { useCallback } from 'react';
import { strings } from '../i18n/strings.ts';

const TYPED_MS = 600;

export interface InvitationState {
  readonly preview?: InvitePreview | undefined;
  readonly error?: string | undefined;
  readonly reload?: () => void;
}

/**
 * Set `typed` if the user may still be typing. The lookup is then debounced, because the server limits the number of
 * lookups per minute.
 */
export function useInvitation(auth: Auth, invitation: string, typed = false): InvitationState {
  const load = useCallback(() => auth.invitation(invitation), [auth, invitation]);
  const request = useRequest(invitation === '' ? undefined : load, typed ? TYPED_MS : 0);
  if (!request.isCurrent || request.isReloading) return {};
  const { value: preview, error, errorText, reload } = request;
  const isUsedUp = error !== undefined && getMetadata(error)['cause'] === 'used';
  return { preview, reload, error: isUsedUp ? strings.linkUsedUp : errorText };
}
