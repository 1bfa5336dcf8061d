/** Right-to-left scripts and directional controls. A separate module keeps text-direction.ts out of the sign-in script. */
export const RIGHT_TO_LEFT: RegExp =
  /[\u0590-\u08ff\u200f\u202a-\u202e\u2067\ufb1d-\ufdff\ufe70-\ufefc]|[\ud802\ud803\ud83a\ud83b]/;
