/** Opens links to this server's conversations, messages and invitations without leaving the page. */
import { parseJoinCode, parseConversationLink } from '@parley/sdk/internal';
import type { InternalLink } from '@parley/react/internal/markup/text-link.tsx';
import { openConversation, openThreadPanel } from '../navigation/route.ts';

export function resolveInternalLink(href: string, showJoin: () => void): InternalLink | undefined {
  if (!href.startsWith(`${location.origin}/`)) return undefined;
  const { pathname, hash } = new URL(href);
  if (parseJoinCode(pathname) !== undefined)
    return {
      open: () => {
        // The join sheet reads the code from the URL, and removes it when it closes.
        history.replaceState(history.state, '', pathname + location.hash);
        showJoin();
      },
    };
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
