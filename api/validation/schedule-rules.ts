/** The field rules of the Schedule methods. */
import { getIdPattern, SEQUENCE_MAX } from '../../core/ids.ts';
import { COUNT } from './content-rules.ts';
import type { FieldRule, MessageRules } from './field-rule.ts';

type ScheduleRequest = `${'Create' | 'Update' | 'Cancel' | 'List'}ScheduledRequest`;

const UUID: FieldRule = {
  pattern: /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
  expected: 'a UUID',
};
const ADDRESS: FieldRule = {
  required: true,
  pattern: new RegExp(`^(${getIdPattern('cnv')}|direct:${getIdPattern('usr')})$`),
};
const ITEM_ID: FieldRule = { ...UUID, required: true };

export const SCHEDULE_RULES: Readonly<Record<ScheduleRequest, MessageRules>> = {
  CreateScheduledRequest: {
    requestId: ITEM_ID,
    conversationId: ADDRESS,
    sequence: { minimum: 0, maximum: SEQUENCE_MAX },
    dueTimeMs: { required: true, minimum: 1 },
  },
  UpdateScheduledRequest: { itemId: ITEM_ID, dueTimeMs: COUNT, version: COUNT },
  CancelScheduledRequest: { itemId: ITEM_ID },
  ListScheduledRequest: { afterItemId: UUID },
};
