/** The workspace's logo, or by default a speech bubble. The icons in `public/` show the same drawing. */
import type { ReactNode } from 'react';
import { useWorkspace } from '../workspace/workspace.ts';

export function Brand(): ReactNode {
  const { logoUrl } = useWorkspace();
  if (logoUrl) return <img className="logo" src={logoUrl} alt="" />;
  return (
    <svg viewBox="0 0 44 44" aria-hidden="true" focusable="false">
      <rect width="44" height="44" rx="11" fill="#0a6670" />
      <path d="M22 9a12.5 12.5 0 1 1-5.6 23.7L9 35l2.1-7.4A12.5 12.5 0 0 1 22 9z" fill="#fff" />
      <path d="M17 18.5h10M17 24.5h6" stroke="#0a6670" strokeWidth="2.6" strokeLinecap="round" />
    </svg>
  );
}

export function WorkspaceLabel(): ReactNode {
  const { name, logoUrl } = useWorkspace();
  return (
    (name || logoUrl) && (
      <p className="workspace">
        <Brand />
        <bdi className="clip">{name || 'Parley'}</bdi>
      </p>
    )
  );
}
