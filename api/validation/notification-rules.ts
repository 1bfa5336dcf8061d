/** The rules for requests of the Notifications service. */
import { KEYWORDS_MAX, KEYWORD_LENGTH_MAX } from '../../core/portable/limits.ts';
import type { MessageRules } from './field-rule.ts';
import { NOTIFY_LEVELS } from './limits.ts';

type NotificationRequest =
  'UpdateNotificationSettingsRequest' | 'KeywordList' | 'QuietDayList' | 'ListActivityRequest';

const NUMBER = { minimum: 0, maximum: 2 ** 48 - 1 };

export const NOTIFICATION_RULES: Readonly<Record<NotificationRequest, MessageRules>> = {
  UpdateNotificationSettingsRequest: {
    level: { enum: NOTIFY_LEVELS },
    layout: { enum: ['workspace', 'messenger'] },
    emailLanguage: { maxLength: 35 },
    snoozeUntilMs: NUMBER,
    activityReadTimeMs: NUMBER,
  },
  KeywordList: { words: { maxItems: KEYWORDS_MAX, maxLength: KEYWORD_LENGTH_MAX } },
  QuietDayList: { days: { maxItems: 7 } },
  ListActivityRequest: { conversationId: { id: 'cnv' }, ifChangedAfter: NUMBER },
};
