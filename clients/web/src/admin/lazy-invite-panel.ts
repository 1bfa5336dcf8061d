/** Only admins download the console's code and text. */
import { lazyScreen } from '@parley/react/internal/ui/lazy-screen.tsx';

export const InvitePanel = lazyScreen(async () => {
  const panel = await import('./invite-panel.tsx');
  await panel.loadAdminStrings();
  return panel.InvitePanel;
});
