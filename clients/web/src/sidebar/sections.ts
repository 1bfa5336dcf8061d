/** Arranges conversations into the sidebar's sections. New messages never change the order. */
import type { ConversationSummary, Folder } from '@parley/sdk';
import { needsAttention } from '../unread/needs-attention.ts';

export type SidebarFolder = Pick<Folder, 'id' | 'name' | 'conversationIds'>;

export interface SectionItem {
  readonly is: 'section';
  /** `starred`, `channels`, `direct` or a folder's ID. */
  readonly id: string;
  readonly folderName: string | undefined;
  readonly isCollapsed: boolean;
  /** The number of sections above this one. Each adds a gap. */
  readonly section: number;
}

interface ConversationItem {
  readonly is: 'conversation';
  readonly id: string;
  readonly isUnread: boolean;
  readonly section: number;
}

export type SidebarItem = SectionItem | ConversationItem;

interface SectionOptions {
  readonly folders: readonly SidebarFolder[];
  readonly collapsed: readonly string[];
  readonly selected: string | undefined;
  readonly nowMs: number;
}

/** Returns the lines of the sidebar. Each section keeps the order of `summaries`. */
export function buildSidebarItems(
  summaries: readonly ConversationSummary[],
  { folders, collapsed, selected, nowMs }: SectionOptions,
): readonly SidebarItem[] {
  const ids = ['starred', ...folders.map(({ id }) => id), 'channels', 'direct'];
  const sections = new Map(ids.map((id) => [id, [] as ConversationSummary[]]));
  const folderIds = new Map(
    folders.flatMap(({ id, conversationIds }) =>
      conversationIds.map((each) => [each, id] as const),
    ),
  );
  for (const summary of summaries) {
    const home = folderIds.get(summary.id) ?? (summary.isDirect ? 'direct' : 'channels');
    if (!summary.archivedForAll) sections.get(summary.pinned ? 'starred' : home)?.push(summary);
  }
  if (sections.get('starred')?.length === 0) sections.delete('starred');
  return [...sections].flatMap(([id, members], section): SidebarItem[] => {
    const isCollapsed = collapsed.includes(id);
    const folderName = folders.find((folder) => folder.id === id)?.name;
    const rows = members
      .map((summary) => ({
        is: 'conversation' as const,
        id: summary.id,
        isUnread: needsAttention(summary, nowMs),
        section,
      }))
      .filter((row) => !isCollapsed || row.isUnread || row.id === selected);
    return [{ is: 'section', id, folderName, isCollapsed, section }, ...rows];
  });
}
