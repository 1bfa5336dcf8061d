import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';

export const FindResults = lazyScreen(
  async () => (await import('./search-results.tsx')).SearchResults,
);
