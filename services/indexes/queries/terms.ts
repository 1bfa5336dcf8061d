/** Reduces a conversation and a filter to terms. A conversation matches if it has every term of the filter. */
import { listCustomTerms, parseCustomFilter } from '../../../core/rules/custom-filter.ts';
import type { JsonObject } from '../../../proto/json-value.ts';

interface Filterable {
  readonly type: string;
  readonly closed?: boolean | undefined;
  readonly custom?: JsonObject | undefined;
}

/** Each term costs a row write whenever the conversation's activity is indexed. */
const CUSTOM_TERMS_MAX = 100;

export function listConversationTerms(conversation: Filterable): string[] {
  const custom = listCustomTerms(conversation.custom).slice(0, CUSTOM_TERMS_MAX);
  return [...listPropertyTerms(conversation), ...custom];
}

export function parseFilterTerms(filter: Filterable): string[] {
  return [...listPropertyTerms(filter), ...parseCustomFilter(filter.custom)];
}

function listPropertyTerms({ type, closed }: Filterable): string[] {
  return [
    ...(type === '' ? [] : [`type=${type}`]),
    ...(closed === undefined ? [] : [`closed=${closed}`]),
  ];
}
