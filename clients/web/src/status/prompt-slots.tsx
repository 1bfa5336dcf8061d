/** Mount points for the offers to link a device, create a recovery key and turn on notifications, which load after the first sync. */
import { useConnection } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { lazyModule } from '@parley/react/internal/ui/lazy-module.ts';

const useCards = lazyModule(() => import('./first-run-card.tsx'));

export function ListPrompt(): ReactNode {
  const cards = useCards(useConnection().phase === 'live');
  return cards && <cards.ListCard />;
}

export function PhonePrompt(): ReactNode {
  const cards = useCards(useConnection().phase === 'live');
  return cards && <cards.ConversationCard />;
}
