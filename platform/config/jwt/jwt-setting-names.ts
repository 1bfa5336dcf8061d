/** How errors and warnings name a JWT setting, which depends on where it was set. */

export type JwtSettingNames = Readonly<
  Record<
    | 'issuer'
    | 'audience'
    | 'claims'
    | 'jwksUrl'
    | 'key'
    | 'secret'
    | 'refuseAnonymous'
    | 'keyFileAdvice',
    string
  >
>;

export const FIELD_NAMES: JwtSettingNames = {
  issuer: 'jwt.issuer',
  audience: 'jwt.audience',
  claims: 'jwt.claims',
  jwksUrl: 'jwt.jwksUrl',
  key: 'jwt.key',
  secret: 'jwt.secret',
  refuseAnonymous: 'jwt.allowAnonymous=false',
  keyFileAdvice: "pass the file's content",
};

export const VARIABLE_NAMES: JwtSettingNames = {
  issuer: 'PARLEY_APP_JWT_ISSUER',
  audience: 'PARLEY_APP_JWT_AUDIENCE',
  claims: 'PARLEY_APP_JWT_CLAIMS',
  jwksUrl: 'PARLEY_APP_JWT_JWKS_URL',
  key: 'PARLEY_APP_JWT_KEY',
  secret: 'PARLEY_APP_JWT_SECRET',
  refuseAnonymous: 'PARLEY_APP_JWT_ANONYMOUS=refuse',
  keyFileAdvice: 'set PARLEY_APP_JWT_KEY_FILE',
};
