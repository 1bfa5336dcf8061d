/** Validates the channel flags, topic, message timer and retention in a request to create or update a conversation. */
import type { ConversationProperties } from '../../core/commands/command.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { featureDisabled } from '../methods/features.ts';
import { badField } from '../validation/field-errors.ts';
import {
  EXPIRE_AFTER_MS_MAX,
  RETENTION_MS_MAX,
  RETENTION_MS_MIN,
  TOPIC_CODE_POINTS_MAX,
} from '../validation/limits.ts';
import { checkText } from '../validation/text-rules.ts';

type Properties = Partial<ConversationProperties>;

/** Returns undefined if the request sets no property. Only an update has a `mask`. */
export function parseProperties(
  given: { readonly [P in keyof Properties]?: Properties[P] | undefined },
  { features }: Pick<GatewayContext, 'features'>,
  mask?: ReadonlySet<string>,
  prefix: string = mask === undefined ? '' : 'conversation.',
): Properties | undefined {
  const has = (field: keyof Properties): boolean => mask?.has(field) ?? Boolean(given[field]);
  const { channel = false, archived = false, topic = '', messageTimerMs = 0 } = given;
  checkText(topic, { field: `${prefix}topic`, max: TOPIC_CODE_POINTS_MAX, mayBeEmpty: true });
  if (messageTimerMs < 0 || messageTimerMs > EXPIRE_AFTER_MS_MAX)
    throw badField(`${prefix}messageTimerMs`, 'must be between 0 and 100 years');
  if (has('channel') && channel && !features.includes('channels'))
    throw featureDisabled('channels');
  if (has('messageTimerMs') && messageTimerMs > 0 && !features.includes('expiry'))
    throw featureDisabled('expiry');
  const { membersCanPin = false, membersCanSetTopic = false } = given;
  const properties = {
    ...(has('channel') ? { channel } : {}),
    ...(has('archived') ? { archived } : {}),
    ...(has('topic') ? { topic: topic.replaceAll(/\s+/g, ' ').trim() } : {}),
    ...(has('messageTimerMs') ? { messageTimerMs: Math.ceil(messageTimerMs / 1000) * 1000 } : {}),
    ...(has('membersCanPin') ? { membersCanPin } : {}),
    ...(has('membersCanSetTopic') ? { membersCanSetTopic } : {}),
  };
  return Object.keys(properties).length === 0 ? undefined : properties;
}

export function parseRetentionMs(keepMs: number, field: string): number {
  if (keepMs !== 0 && (keepMs < RETENTION_MS_MIN || keepMs > RETENTION_MS_MAX))
    throw badField(field, 'must be between 1 hour and 100 years');
  return keepMs;
}
