/** The badge shown next to a bot's name. */
import type { User } from '@parley/sdk';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';

export function BotBadge({ user }: { user: User | undefined }): ReactNode {
  if (user?.kind !== 'bot' && user?.kind !== 'service') return null;
  return <span className="bot-mark">{strings.bot}</span>;
}
