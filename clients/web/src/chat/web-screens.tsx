/** The web client's own rarely used screens, which load on demand. */
import { lazyScreen } from '@parley/react/internal/chat/lazy-screens.tsx';

export const ApproveSheet = lazyScreen(
  async () => (await import('../encryption/approve-device.tsx')).ApproveSheet,
);
export const FindResults = lazyScreen(
  async () => (await import('../search/search-results.tsx')).SearchResults,
);
export const FinishSetup = lazyScreen(
  async () => (await import('../onboarding/finish-setup.tsx')).FinishSetup,
);
export const ForwardSheet = lazyScreen(
  async () => (await import('../timeline/forward.tsx')).ForwardSheet,
);
export const Help = lazyScreen(async () => (await import('../keys/help.tsx')).ShortcutHelp);
export const InfoBody = lazyScreen(async () => (await import('../info/info-pane.tsx')).InfoBody);
export const JoinSheet = lazyScreen(async () => (await import('../info/join-sheet.tsx')).JoinSheet);
export const NewConversation = lazyScreen(
  async () => (await import('../info/new-conversation.tsx')).NewConversation,
);
export const PdfPages = lazyScreen(async () => (await import('../media/pdf-pages.tsx')).PdfPages);
export const ProfileDialog = lazyScreen(
  async () => (await import('../people/profile-dialog.tsx')).ProfileDialog,
);
export const RecoverySheet = lazyScreen(
  async () => (await import('../encryption/recovery-code.tsx')).RecoverySheet,
);
export const SafetySheet = lazyScreen(
  async () => (await import('../encryption/safety-number.tsx')).SafetySheet,
);
export const Settings = lazyScreen(async () => (await import('../settings/settings.tsx')).Settings);
export const ShareSheet = lazyScreen(
  async () => (await import('../media/share-sheet.tsx')).ShareSheet,
);
export const UnlockSheet = lazyScreen(
  async () => (await import('../encryption/unlock.tsx')).UnlockSheet,
);
