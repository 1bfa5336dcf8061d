/** Announces new messages in the open conversation to screen readers. Nothing else is announced. */
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { getDisplayName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';
import { getSpokenText } from '../timeline/row-text.ts';
import { Announcer } from './announcer.ts';

export function LiveRegion({ conversationId }: { conversationId: string | undefined }): ReactNode {
  const client = useClient();
  const [announcement, setAnnouncement] = useState({ text: '', count: 0 });
  useEffect(() => {
    const announcer = new Announcer((text) =>
      setAnnouncement(({ count }) => ({ text, count: count + 1 })),
    );
    const off = client.on('message', ({ conversationId: id, row }) => {
      if (id !== conversationId) return;
      const user = client.people.get(row.sender).get();
      announcer.enqueue(
        `${getDisplayName(user) || strings.someone}: ${getSpokenText(row, client)}`,
      );
    });
    const offDeleted = client.on('deleted', () => {
      announcer.stop();
      setAnnouncement({ text: '', count: 0 });
    });
    return () => {
      offDeleted();
      off();
      announcer.stop();
    };
  }, [client, conversationId]);
  return (
    <div className="sr-only" aria-live="polite" data-live>
      {/* Use a new node each time, because identical text in the same node would not be announced again. */}
      <span key={announcement.count}>{announcement.text}</span>
    </div>
  );
}
