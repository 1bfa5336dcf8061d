/** Opens a conversation's menu from its row, with a right click, a long press or the menu key. */
import { type MouseEvent, type ReactNode, type RefObject, useCallback, useRef } from 'react';
import { ConversationMenu, type ConversationMenuHandle } from './conversation-menu.tsx';
import { useLongPress } from '../ui/use-long-press.ts';

interface RowMenu {
  readonly menu: ReactNode;
  readonly onContextMenu: (e: MouseEvent) => void;
}

export function useRowMenu(box: RefObject<HTMLElement | null>): RowMenu {
  const menu = useRef<ConversationMenuHandle>(null);
  const press = useCallback(
    (row: HTMLElement) => menu.current?.open(row.dataset['conversation'] ?? '', row),
    [],
  );
  useLongPress(box, '.list-row', press);
  return {
    menu: <ConversationMenu ref={menu} />,
    onContextMenu: (e) => {
      const row = (e.target as Element).closest<HTMLElement>('.list-row');
      if (row === null) return;
      e.preventDefault();
      const isKey = e.clientX === 0 && e.clientY === 0;
      const near = isKey ? row : { x: e.clientX, y: e.clientY };
      menu.current?.open(row.dataset['conversation'] ?? '', row, near);
    },
  };
}
