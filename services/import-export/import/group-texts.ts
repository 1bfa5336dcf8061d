/** Fits the name, topic and description of a group to the server's limits. */
import { truncate } from '../../../core/portable/text/text-cleanup.ts';
import { truncateLine } from '../../../core/truncate-line.ts';
import type { SourceConversation } from '../contract.ts';

type GroupTexts = Readonly<Record<'name' | 'topic' | 'description', string>>;

const LIMITS = { name: 100, topic: 250, description: 500 };

export function getGroupTexts(group: SourceConversation, limits = LIMITS): GroupTexts {
  const isNameless = group.isGroupDm === true;
  const name = truncateLine(group.name, limits.name) || (isNameless ? '' : 'group');
  const description = group.description.replace(/[^\P{Cc}\n]+/gu, ' ').trim();
  return {
    name: group.kind === 'direct' ? '' : name,
    topic: truncateLine(group.topic ?? '', limits.topic),
    description: truncate(description, limits.description),
  };
}

export function hasShortenedTexts(group: SourceConversation): boolean {
  const whole = getGroupTexts(group, { name: Infinity, topic: Infinity, description: Infinity });
  return JSON.stringify(whole) !== JSON.stringify(getGroupTexts(group));
}
