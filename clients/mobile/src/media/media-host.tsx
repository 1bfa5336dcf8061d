/** Owns a message list's viewer and audio player, which must outlive a row that scrolls away. */
import type { MessageRow, Row } from '@parley/sdk';
import { type ReactNode, useEffect, useState } from 'react';
import { listTiles, type Viewed, ViewContext } from './attachments.tsx';
import { PlaybackContext, usePlayback } from './playback.ts';
import { Viewer } from './viewer.tsx';

interface MediaHostProps {
  readonly conversationId: string;
  readonly rows: readonly Row[];
  readonly children: ReactNode;
}

export function MediaHost({ conversationId, rows, children }: MediaHostProps) {
  const [viewed, view] = useState<Viewed>();
  const playback = usePlayback();
  const { source, stop } = playback;
  const messages = rows.filter((row): row is MessageRow => row.is === 'message' && !row.deleted);
  const shown = messages.find(({ key }) => key === viewed?.key);
  const hasSource = messages.some(({ key }) => source?.startsWith(`${key}/`));
  useEffect(() => {
    if (!hasSource) stop();
  }, [hasSource]);
  useEffect(() => {
    if (shown === undefined) view(undefined);
  }, [shown]);
  return (
    <ViewContext value={view}>
      <PlaybackContext value={playback}>{children}</PlaybackContext>
      {viewed && shown && (
        <Viewer
          files={listTiles(conversationId, shown)}
          first={viewed.position}
          onClose={() => view(undefined)}
        />
      )}
    </ViewContext>
  );
}
