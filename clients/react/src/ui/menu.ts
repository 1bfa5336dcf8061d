/**
 * Handles positioning, keyboard navigation and dismissal for popover menus. The popovers are `manual`, because the
 * browser closes `auto` popovers as soon as the user lifts their finger after a long press.
 */
import type { KeyboardEvent } from 'react';
import { getFocused } from './focus.ts';
import { getFlip } from '../i18n/direction.ts';

const GAP_PX = 6;
const EDGE_PX = 8;

/** A menu's anchor: a control or a click position. */
export type MenuAnchor = Element | { readonly x: number; readonly y: number };

/** Opens the menu below its anchor and aligned with the anchor's edge, or above the anchor if there is no room below. */
export function openMenuAt(menu: HTMLElement, near: MenuAnchor): void {
  if (!menu.matches(':popover-open')) {
    menu.showPopover();
    closeOnOutsidePress(menu);
    keepInViewport(menu);
  }
  const from = near instanceof Element ? near.getBoundingClientRect() : new DOMRect(near.x, near.y);
  const { width, height } = menu.getBoundingClientRect();
  const below = from.bottom + GAP_PX;
  const above = from.top - height - GAP_PX;
  // An embedded component keeps its menus inside its own box where they fit.
  const { host } = menu.getRootNode() as Partial<ShadowRoot>;
  const box = host?.getBoundingClientRect() ?? new DOMRect(0, 0, innerWidth, innerHeight);
  const bottom = above < Math.max(0, box.top) ? innerHeight : Math.min(box.bottom, innerHeight);
  const top = below + height + EDGE_PX < bottom ? below : above;
  const isAtEnd =
    from.width > 0 ? from.left + from.right > box.left + box.right : getFlip(menu) < 0;
  const aligned = isAtEnd ? from.right - width : from.left;
  const left =
    host && !menu.closest('dialog')
      ? box.left + clampToViewport(aligned - box.left, box.width - width)
      : aligned;
  menu.style.top = `${clampToViewport(top, innerHeight - height)}px`;
  menu.style.left = `${clampToViewport(left, innerWidth - width)}px`;
  menu.querySelector<HTMLElement>(':scope > [role="menuitem"]')?.focus();
}

export function handleMenuKey(e: KeyboardEvent<HTMLElement>, close: () => void): void {
  const items = [...e.currentTarget.querySelectorAll<HTMLElement>('[role^="menuitem"]')];
  const at = items.findIndex((item) => item === getFocused());
  // When moving down, treat a horizontal row of items as a single item.
  const isBeside = items[at]?.closest('.quick') !== null && at !== -1;
  const down = isBeside ? items.findIndex((item) => item.closest('.quick') === null) : at + 1;
  const next = {
    ArrowDown: down,
    ArrowUp: at - 1,
    ArrowRight: isBeside ? at + getFlip(e.target) : undefined,
    ArrowLeft: isBeside ? at - getFlip(e.target) : undefined,
    Home: 0,
    End: -1,
  }[e.key];
  if (next !== undefined) items.at(next % items.length)?.focus();
  else if (e.key === 'Escape' || e.key === 'Tab') close();
  else return;
  e.preventDefault();
  e.stopPropagation();
}

function clampToViewport(place: number, max: number): number {
  return Math.max(EDGE_PX, Math.min(place, max - EDGE_PX));
}

/** An open menu can grow, for example when its message is sent and gains more actions. */
function keepInViewport(menu: HTMLElement): void {
  const observer = new ResizeObserver(() => {
    if (!menu.matches(':popover-open')) {
      observer.disconnect();
      return;
    }
    menu.style.top = `${clampToViewport(menu.offsetTop, innerHeight - menu.offsetHeight)}px`;
    menu.style.left = `${clampToViewport(menu.offsetLeft, innerWidth - menu.offsetWidth)}px`;
  });
  observer.observe(menu);
}

function closeOnOutsidePress(menu: HTMLElement): void {
  const press = (e: Event): void => {
    if (!e.composedPath().includes(menu)) menu.hidePopover();
  };
  const closed = (e: Event): void => {
    if ((e as ToggleEvent).newState !== 'closed') return;
    document.removeEventListener('pointerdown', press, true);
    menu.removeEventListener('toggle', closed);
  };
  document.addEventListener('pointerdown', press, true);
  menu.addEventListener('toggle', closed);
}
