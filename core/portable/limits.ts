/** The server's limits that clients also apply, in a form or to encrypted content. Text is measured in code points. */
export const BODY_CODE_POINTS_MAX = 8000;
export const NAME_CODE_POINTS_MAX = 100;
export const TOPIC_CODE_POINTS_MAX = 250;
export const DESCRIPTION_CODE_POINTS_MAX = 500;
export const ATTACHMENTS_MAX = 10;
export const THUMBNAIL_BYTES_MAX: number = 256 * 1024;
export const GROUP_MENTIONS_MAX = 10;
export const THUMBNAIL_TYPE: RegExp = /^image\/(jpeg|png|webp)$/;
export const POLL_QUESTION_MAX = 300;
export const POLL_OPTION_MAX = 100;
export const POLL_OPTIONS_MAX = 10;
export const PINS_MAX = 50;
export const KEYWORDS_MAX = 50;
export const KEYWORD_LENGTH_MAX = 50;

export const USERNAME_PATTERN: RegExp = /^[a-z0-9._-]{3,50}$/;
export const PASSWORD_MIN = 8;
export const PASSWORD_MAX = 128;
export const PROFILE_TEXT_MAX = 100;
export const REPORT_TEXT_MAX = 1000;
