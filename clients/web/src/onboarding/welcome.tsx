/** Shown when no conversation is open. An empty list means nothing until the first sync has finished. */
import { useConversations } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { lazyModule } from '@parley/react/internal/ui/lazy-module.ts';
import { strings } from '../i18n/strings.ts';
import type { WelcomeProps } from './suggestions.tsx';

const useSuggestions = lazyModule(() => import('./suggestions.tsx'));

export function Welcome(props: WelcomeProps): ReactNode {
  const [{ total, freshness }] = useConversations({ filter: 'all' }, 1);
  const module = useSuggestions(freshness === 'live');
  if (module && (total > 0 || freshness === 'live')) return <module.Suggestions {...props} />;
  return (
    <p className="welcome" role="status">
      {total > 0 ? strings.nothingOpenMore : strings.loading}
    </p>
  );
}
