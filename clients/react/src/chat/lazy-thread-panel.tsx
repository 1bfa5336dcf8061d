import { lazyScreen } from '../ui/lazy-screen.tsx';

export const ThreadPanel = lazyScreen(async () => (await import('./thread-panel.tsx')).ThreadPanel);
