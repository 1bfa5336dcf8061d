/** Announces new messages to screen readers. */
import { Announcer, ANSWERS_MAX } from '@parley/sdk/internal';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { getDisplayName } from '../text/names.ts';
import { strings } from '../i18n/strings.ts';
import { getSpokenText } from '../timeline/row-text.ts';

interface LiveRegionProps {
  readonly conversationId: string | undefined;
  /** Also announces the DMs that are not open, unless they are muted. */
  readonly includesDms?: boolean;
}

export function LiveRegion({ conversationId, includesDms }: LiveRegionProps): ReactNode {
  const client = useClient();
  const [announcement, setAnnouncement] = useState({ text: '', count: 0 });
  useEffect(() => {
    const announcer = new Announcer(
      (text) => setAnnouncement(({ count }) => ({ text, count: count + 1 })),
      (count, last) => strings.arrived(count, last),
    );
    // A preview ends before the event for its message, so the latest keys are kept.
    let answerKeys: string[] = [];
    const previews = conversationId ? client.conversation(conversationId).previews : undefined;
    const recordKeys = (): void => {
      const keys = previews?.get().map(({ key }) => key) ?? [];
      answerKeys = [...new Set([...keys, ...answerKeys])].slice(0, 2 * ANSWERS_MAX);
    };
    recordKeys();
    const offPreviews = previews?.subscribe(recordKeys);
    // The region keeps its text after it was spoken, which must not outlive these messages.
    let spoken: string[] = [];
    const off = client.on('message', ({ conversationId: id, row }) => {
      const isOpen = id === conversationId;
      const other = !isOpen && includesDms ? client.conversation(id).info.get() : undefined;
      if (!isOpen && (other?.peer !== row.sender || other.notify !== 'all')) return;
      spoken = [`${id}/${row.sequence}`, ...spoken.slice(0, ANSWERS_MAX)];
      const user = client.people.get(row.sender).get();
      announcer.enqueue(
        `${getDisplayName(user) || strings.someone}: ${isOpen ? getSpokenText(row, client) : strings.newMessages(1)}`,
        answerKeys.includes(row.key),
      );
    });
    const clear = (): void => {
      announcer.stop();
      setAnnouncement({ text: '', count: 0 });
    };
    const offDeleted = client.on('deleted', clear);
    const offErased = client.on('erased', ({ conversationId: id, sequences }) => {
      if (sequences.some((sequence) => spoken.includes(`${id}/${sequence}`))) clear();
    });
    return () => {
      offErased();
      offDeleted();
      off();
      offPreviews?.();
      announcer.stop();
    };
  }, [client, conversationId, includesDms]);
  return (
    <div className="sr-only" aria-live="polite" data-live>
      {/* Use a new node each time, because identical text in the same node would not be announced again. */}
      <span key={announcement.count}>{announcement.text}</span>
    </div>
  );
}
