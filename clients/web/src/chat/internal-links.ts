/** Opens links to this server's conversations, messages and invitations without leaving the page. */
import { readInvitationUrl, parseConversationLink } from '@parley/sdk/internal';
import type { InternalLink } from '@parley/react/internal/markup/text-link.tsx';
import { requestJoin } from '../navigation/join-request.ts';
import { openConversation, openThreadPanel } from '../navigation/route.ts';

export function resolveInternalLink(href: string): InternalLink | undefined {
  if (!href.startsWith(`${location.origin}/`)) return undefined;
  const { pathname, hash } = new URL(href);
  if (readInvitationUrl(href)?.groupCode) return { open: () => requestJoin(href) };
  const link = parseConversationLink(hash);
  if (pathname !== '/' || link === undefined) return undefined;
  const { conversationId, root, target } = link;
  const sequence = target ?? root;
  return {
    message: sequence === undefined ? undefined : { conversationId, sequence },
    open: () =>
      root
        ? openThreadPanel(conversationId, root, target)
        : openConversation(conversationId, target),
  };
}
