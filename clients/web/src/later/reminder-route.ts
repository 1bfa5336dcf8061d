/** Reminders arrive in a group that the web client does not list. Notifications and links to it open Later. */
import { useLayoutEffect } from 'react';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { ValueStore } from '@parley/react/internal/ui/value-store.ts';
import { replaceWithPage, useRoute } from '../navigation/route.ts';
import { showSidebarView } from '../navigation/sidebar-view.ts';
import { useRemindersId } from '../unread/use-counts.ts';

export const laterSection = new ValueStore<'saved' | 'reminders' | 'scheduled'>('saved');

export function ReminderRoute(): null {
  const isOpen = useRoute() === useRemindersId();
  const isWorkspace = useLayout() === 'workspace';
  useLayoutEffect(() => {
    if (!isOpen) return;
    laterSection.set('reminders');
    if (!isWorkspace) showSidebarView('later');
    replaceWithPage('later');
  }, [isOpen, isWorkspace]);
  return null;
}
