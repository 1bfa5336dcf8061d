/** Explains that plain HTTP prevents encryption, and links to the steps that set up HTTPS. */
import type { ReactNode } from 'react';
import { HTTPS_GUIDE_PATH } from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';

export function HttpsNote({ text }: { readonly text: string }): ReactNode {
  return (
    <p className="gate-notice" role="note">
      {text}{' '}
      <a className="link-button" href={HTTPS_GUIDE_PATH} target="_blank" rel="noreferrer">
        {strings.httpsSetup}
      </a>
    </p>
  );
}

/** Appears if this browser cannot encrypt. */
export function InsecurePageNote(): ReactNode {
  return !isSecureContext && <HttpsNote text={strings.pageNeedsHttps} />;
}

/** Appears if other people's browsers cannot encrypt. That includes a page on localhost, which itself can. */
export function PlainHttpNote(): ReactNode {
  return location.protocol === 'http:' && <HttpsNote text={strings.othersNeedHttps} />;
}
