/** The cache in Cache Storage that holds files shared from other apps. It is deleted when the user signs out. */

/** The service worker repeats this name, because it cannot share a module with the page. */
export const SHARE_CACHE = 'parley-share';
