/** Generated from the .proto files by `npm run generate`; do not edit. */
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import * as broker_channel_link from './gen/parley/broker/v1/channel_link_pb.ts';
import * as broker_link from './gen/parley/broker/v1/link_pb.ts';
import * as broker_privacy_link from './gen/parley/broker/v1/privacy_link_pb.ts';
import * as broker_quarantine_link from './gen/parley/broker/v1/quarantine_link_pb.ts';
import * as broker_search_link from './gen/parley/broker/v1/search_link_pb.ts';
import * as client_channels from './gen/parley/client/v1/channels_pb.ts';
import * as client_conversations from './gen/parley/client/v1/conversations_pb.ts';
import * as client_messages from './gen/parley/client/v1/messages_pb.ts';
import * as client_notifications from './gen/parley/client/v1/notifications_pb.ts';
import * as client_sync from './gen/parley/client/v1/sync_pb.ts';
import * as client_threads from './gen/parley/client/v1/threads_pb.ts';
import * as types from './gen/parley/v1/types_pb.ts';

export interface Queries {
  'Messages.List': { request: client_messages.ListMessagesRequest; response: client_messages.ListMessagesResponse };
  'Messages.ListRows': { request: client_messages.ListRowsRequest; response: client_messages.ListRowsResponse };
  'Messages.ListReceipts': { request: client_messages.ListReceiptsRequest; response: client_messages.ListReceiptsResponse };
  'Sync.SyncConversation': { request: client_sync.SyncConversationRequest; response: client_sync.SyncConversationResponse };
  'Conversations.Get': { request: client_conversations.GetConversationRequest; response: types.Conversation };
  'Channels.Preview': { request: client_channels.PreviewChannelRequest; response: client_channels.PreviewChannelResponse };
  'Conversations.ListMembers': { request: client_conversations.ListMembersRequest; response: client_conversations.ListMembersResponse };
  'Messages.ListReactions': { request: client_messages.ListReactionsRequest; response: client_messages.ListReactionsResponse };
  'Conversations.ListInvites': { request: client_conversations.ListInvitesRequest; response: client_conversations.ListInvitesResponse };
  'Threads.Get': { request: client_threads.GetThreadRequest; response: client_threads.GetThreadResponse };
  'Link.Directory': { request: broker_link.DirectoryQuery; response: broker_link.DirectoryAnswer };
  'Link.Changed': { request: broker_link.ChangedQuery; response: broker_link.ChangedAnswer };
  'Link.Views': { request: broker_link.ViewsQuery; response: broker_link.ViewsAnswer };
  'Link.CatchUp': { request: broker_link.CatchUpQuery; response: broker_link.CatchUpAnswer };
  'Link.Members': { request: broker_link.MembersQuery; response: broker_link.MembersAnswer };
  'Link.Fits': { request: broker_link.FitsQuery; response: broker_link.FitsAnswer };
  'Link.Arrivals': { request: broker_link.ArrivalsQuery; response: broker_link.ArrivalsAnswer };
  'Link.Journal': { request: broker_link.JournalQuery; response: broker_link.JournalAnswer };
  'Link.Stored': { request: broker_link.StoredQuery; response: broker_link.StoredAnswer };
  'Link.Standing': { request: broker_link.StandingQuery; response: broker_link.StandingAnswer };
  'Link.Presence': { request: broker_link.PresenceQuery; response: broker_link.PresenceAnswer };
  'Link.Notices': { request: broker_link.NoticesQuery; response: broker_link.NoticesAnswer };
  'Link.Level': { request: broker_link.LevelQuery; response: broker_link.LevelAnswer };
  'Link.Invite': { request: broker_link.InviteQuery; response: broker_link.InviteAnswer };
  'Link.Logged': { request: broker_link.LoggedQuery; response: broker_link.LoggedAnswer };
  'Link.Channels': { request: broker_channel_link.ChannelsQuery; response: broker_channel_link.ChannelsAnswer };
  'Link.Channel': { request: broker_channel_link.ChannelQuery; response: broker_channel_link.ChannelAnswer };
  'Link.Held': { request: broker_link.HeldQuery; response: broker_link.HeldAnswer };
  'Link.Details': { request: broker_link.DetailsQuery; response: broker_link.DetailsAnswer };
  'Link.Unread': { request: broker_link.UnreadQuery; response: broker_link.UnreadAnswer };
  'Link.Threads': { request: broker_link.ThreadsQuery; response: broker_link.ThreadsAnswer };
  'Link.Activity': { request: broker_link.ActivityQuery; response: client_notifications.ListActivityResponse };
  'Link.Tail': { request: broker_search_link.TailQuery; response: broker_search_link.TailAnswer };
  'Link.Scan': { request: broker_search_link.ScanQuery; response: broker_search_link.ScanAnswer };
  'Link.Scans': { request: broker_search_link.ScansQuery; response: broker_search_link.ScansAnswer };
  'Link.Quarantine': { request: broker_quarantine_link.QuarantineQuery; response: broker_quarantine_link.QuarantineAnswer };
  'Link.Shared': { request: broker_link.SharedQuery; response: broker_link.SharedAnswer };
  'Link.Roster': { request: broker_link.RosterQuery; response: broker_link.RosterAnswer };
  'Link.Typing': { request: broker_link.TypingQuery; response: broker_link.TypingAnswer };
  'Link.StopPreview': { request: broker_link.StopPreviewQuery; response: broker_link.StopPreviewAnswer };
  'Link.Trimmed': { request: broker_link.TrimmedQuery; response: broker_link.TrimmedAnswer };
  'Link.Access': { request: broker_link.AccessQuery; response: broker_link.AccessAnswer };
  'Link.Sent': { request: broker_privacy_link.SentQuery; response: broker_privacy_link.SentAnswer };
  'Link.Reactors': { request: broker_privacy_link.ReactorsQuery; response: broker_privacy_link.ReactorsAnswer };
  'Link.Groups': { request: broker_channel_link.GroupsQuery; response: broker_channel_link.GroupsAnswer };
}

export const QUERY_SCHEMAS: {
  readonly [Q in keyof Queries]: {
    readonly input: GenMessage<Queries[Q]['request']>;
    readonly output: GenMessage<Queries[Q]['response']>;
  };
} = {
  'Messages.List': { input: client_messages.ListMessagesRequestSchema, output: client_messages.ListMessagesResponseSchema },
  'Messages.ListRows': { input: client_messages.ListRowsRequestSchema, output: client_messages.ListRowsResponseSchema },
  'Messages.ListReceipts': { input: client_messages.ListReceiptsRequestSchema, output: client_messages.ListReceiptsResponseSchema },
  'Sync.SyncConversation': { input: client_sync.SyncConversationRequestSchema, output: client_sync.SyncConversationResponseSchema },
  'Conversations.Get': { input: client_conversations.GetConversationRequestSchema, output: types.ConversationSchema },
  'Channels.Preview': { input: client_channels.PreviewChannelRequestSchema, output: client_channels.PreviewChannelResponseSchema },
  'Conversations.ListMembers': { input: client_conversations.ListMembersRequestSchema, output: client_conversations.ListMembersResponseSchema },
  'Messages.ListReactions': { input: client_messages.ListReactionsRequestSchema, output: client_messages.ListReactionsResponseSchema },
  'Conversations.ListInvites': { input: client_conversations.ListInvitesRequestSchema, output: client_conversations.ListInvitesResponseSchema },
  'Threads.Get': { input: client_threads.GetThreadRequestSchema, output: client_threads.GetThreadResponseSchema },
  'Link.Directory': { input: broker_link.DirectoryQuerySchema, output: broker_link.DirectoryAnswerSchema },
  'Link.Changed': { input: broker_link.ChangedQuerySchema, output: broker_link.ChangedAnswerSchema },
  'Link.Views': { input: broker_link.ViewsQuerySchema, output: broker_link.ViewsAnswerSchema },
  'Link.CatchUp': { input: broker_link.CatchUpQuerySchema, output: broker_link.CatchUpAnswerSchema },
  'Link.Members': { input: broker_link.MembersQuerySchema, output: broker_link.MembersAnswerSchema },
  'Link.Fits': { input: broker_link.FitsQuerySchema, output: broker_link.FitsAnswerSchema },
  'Link.Arrivals': { input: broker_link.ArrivalsQuerySchema, output: broker_link.ArrivalsAnswerSchema },
  'Link.Journal': { input: broker_link.JournalQuerySchema, output: broker_link.JournalAnswerSchema },
  'Link.Stored': { input: broker_link.StoredQuerySchema, output: broker_link.StoredAnswerSchema },
  'Link.Standing': { input: broker_link.StandingQuerySchema, output: broker_link.StandingAnswerSchema },
  'Link.Presence': { input: broker_link.PresenceQuerySchema, output: broker_link.PresenceAnswerSchema },
  'Link.Notices': { input: broker_link.NoticesQuerySchema, output: broker_link.NoticesAnswerSchema },
  'Link.Level': { input: broker_link.LevelQuerySchema, output: broker_link.LevelAnswerSchema },
  'Link.Invite': { input: broker_link.InviteQuerySchema, output: broker_link.InviteAnswerSchema },
  'Link.Logged': { input: broker_link.LoggedQuerySchema, output: broker_link.LoggedAnswerSchema },
  'Link.Channels': { input: broker_channel_link.ChannelsQuerySchema, output: broker_channel_link.ChannelsAnswerSchema },
  'Link.Channel': { input: broker_channel_link.ChannelQuerySchema, output: broker_channel_link.ChannelAnswerSchema },
  'Link.Held': { input: broker_link.HeldQuerySchema, output: broker_link.HeldAnswerSchema },
  'Link.Details': { input: broker_link.DetailsQuerySchema, output: broker_link.DetailsAnswerSchema },
  'Link.Unread': { input: broker_link.UnreadQuerySchema, output: broker_link.UnreadAnswerSchema },
  'Link.Threads': { input: broker_link.ThreadsQuerySchema, output: broker_link.ThreadsAnswerSchema },
  'Link.Activity': { input: broker_link.ActivityQuerySchema, output: client_notifications.ListActivityResponseSchema },
  'Link.Tail': { input: broker_search_link.TailQuerySchema, output: broker_search_link.TailAnswerSchema },
  'Link.Scan': { input: broker_search_link.ScanQuerySchema, output: broker_search_link.ScanAnswerSchema },
  'Link.Scans': { input: broker_search_link.ScansQuerySchema, output: broker_search_link.ScansAnswerSchema },
  'Link.Quarantine': { input: broker_quarantine_link.QuarantineQuerySchema, output: broker_quarantine_link.QuarantineAnswerSchema },
  'Link.Shared': { input: broker_link.SharedQuerySchema, output: broker_link.SharedAnswerSchema },
  'Link.Roster': { input: broker_link.RosterQuerySchema, output: broker_link.RosterAnswerSchema },
  'Link.Typing': { input: broker_link.TypingQuerySchema, output: broker_link.TypingAnswerSchema },
  'Link.StopPreview': { input: broker_link.StopPreviewQuerySchema, output: broker_link.StopPreviewAnswerSchema },
  'Link.Trimmed': { input: broker_link.TrimmedQuerySchema, output: broker_link.TrimmedAnswerSchema },
  'Link.Access': { input: broker_link.AccessQuerySchema, output: broker_link.AccessAnswerSchema },
  'Link.Sent': { input: broker_privacy_link.SentQuerySchema, output: broker_privacy_link.SentAnswerSchema },
  'Link.Reactors': { input: broker_privacy_link.ReactorsQuerySchema, output: broker_privacy_link.ReactorsAnswerSchema },
  'Link.Groups': { input: broker_channel_link.GroupsQuerySchema, output: broker_channel_link.GroupsAnswerSchema },
};
