/** The Later tab: the messages that the user wants to return to, with one section for each kind. */
import { useClient, useStore } from '@parley/sdk/react';
import { type ComponentType, type ReactNode, useLayoutEffect, useState } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { ScheduledList } from '@parley/react/internal/schedule/scheduled-list.tsx';
import { useUnreadCounts } from '../unread/use-counts.ts';
import { Reminders } from './due-reminders.tsx';
import { laterSection } from './reminder-route.ts';
import { SavedList } from './saved-list.tsx';

interface Section {
  readonly id: ReturnType<typeof laterSection.get>;
  readonly getTitle: () => string;
  /** The section is hidden unless the server offers this feature. */
  readonly feature: string;
  readonly Body: ComponentType;
}

const SECTIONS: readonly Section[] = [
  { id: 'saved', getTitle: () => strings.savedTitle, feature: 'userData', Body: SavedList },
  {
    id: 'reminders',
    getTitle: () => strings.schedule.reminders,
    feature: 'scheduling',
    Body: Reminders,
  },
  {
    id: 'scheduled',
    getTitle: () => strings.schedule.messages,
    feature: 'scheduling',
    Body: ScheduledList,
  },
];

export function LaterView(): ReactNode {
  const hasFeature = useHasFeature();
  const { kind, role } = useStore(useClient().me);
  const { later } = useUnreadCounts();
  const [opensReminders] = useState(later > 0);
  // An admin's notices arrive as reminders, even if scheduling is off.
  const sections = SECTIONS.filter(
    ({ id, feature }) =>
      (id === 'reminders' && (role === 'admin' || opensReminders)) ||
      (hasFeature(feature) && !(kind === 'guest' && feature === 'scheduling')),
  );
  const chosen = useStore(laterSection);
  useLayoutEffect(() => {
    if (opensReminders) laterSection.set('reminders');
  }, [opensReminders]);
  const current = sections.find(({ id }) => id === chosen) ?? sections[0];
  return (
    <>
      <div className="filters" role="group" aria-label={strings.show}>
        {sections.map((section) => (
          <button
            type="button"
            key={section.id}
            aria-pressed={section === current}
            onClick={() => laterSection.set(section.id)}
          >
            {section.getTitle()}
            {section.id === 'reminders' && later > 0 && <em> {later}</em>}
          </button>
        ))}
      </div>
      {current && <current.Body />}
    </>
  );
}
