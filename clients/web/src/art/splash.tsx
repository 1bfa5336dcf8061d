/** Shown while the client is loading. It takes focus so that keyboard users always have a focused element. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { Brand } from './brand.tsx';

export function Splash(): ReactNode {
  return (
    <main
      className="splash"
      tabIndex={-1}
      aria-label={strings.opening}
      aria-busy="true"
      ref={takeFocus}
    >
      <Brand />
    </main>
  );
}

/** Defined at module level, because passing a new function on each render would steal focus every time. */
function takeFocus(node: HTMLElement | null): void {
  node?.focus();
}
