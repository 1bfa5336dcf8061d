/** The search endpoint for the plain API. Returns the matches, newest first, with their surrounding text. */
import type { JsonCalls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import { asList, toRfc3339, asString, type Json } from './columns.ts';
import { readCountField, TARGET_FIELDS, findTarget, readTextField } from './fields.ts';
import type { PlainResponse } from './plain-messages.ts';
import type { CallerContext } from '../../../api/methods/caller.ts';

export const SEARCH_FIELDS: readonly string[] = [
  'q',
  ...TARGET_FIELDS,
  'sender_id',
  'limit',
  'page_token',
];

export async function handlePlainSearch(
  calls: JsonCalls,
  fields: Fields,
  context: CallerContext,
): Promise<PlainResponse> {
  const request = {
    query: readTextField(fields, 'q'),
    conversationId: findTarget(fields),
    senderUserId: readTextField(fields, 'sender_id'),
    pageSize: readCountField(fields, 'limit'),
    pageToken: readTextField(fields, 'page_token'),
  };
  const { json } = await calls.call('Messages.Search', request, context);
  const next = asString(json['nextPageToken']) || null;
  return {
    status: 200,
    json: {
      results: asList(json['hits']).map(toHitRow),
      next_page_token: next,
      incomplete: json['incomplete'] === true,
    },
  };
}

export function toHitRow(hit: Json): Json {
  return {
    conversation_id: hit['conversationId'],
    sequence: hit['sequence'],
    sender_id: hit['senderUserId'],
    content: asString(hit['snippet']),
    created_at: toRfc3339(hit['timeMs']),
  };
}
