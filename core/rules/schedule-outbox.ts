/** Scheduled messages use this outbox. The log keeps outboxes per sender and conversation. The ID must never change. */
export const SCHEDULE_OUTBOX_ID = '00000000-0000-8000-8000-7363686564ff';
