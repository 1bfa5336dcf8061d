/** Makes the Android app trust the certificate authorities that the user has installed, as Chrome does. */
const { mkdirSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { AndroidConfig, withAndroidManifest, withDangerousMod } = require('expo/config-plugins');

/** This file overrides `usesCleartextTraffic`, which debug builds need to reach Metro. */
function writeSecurityConfig(project, sourceSet) {
  const folder = join(project, 'app/src', sourceSet, 'res/xml');
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 'network_security_config.xml'),
    `<?xml version="1.0" encoding="utf-8"?>
<network-security-config>
  <base-config cleartextTrafficPermitted="${sourceSet !== 'main'}">
    <trust-anchors>
      <certificates src="system" />
      <certificates src="user" />
    </trust-anchors>
  </base-config>
</network-security-config>
`,
  );
}

function addResources(config) {
  for (const sourceSet of ['main', 'debug', 'debugOptimized'])
    writeSecurityConfig(config.modRequest.platformProjectRoot, sourceSet);
  return config;
}

function addToManifest(config) {
  const application = AndroidConfig.Manifest.getMainApplicationOrThrow(config.modResults);
  application.$['android:networkSecurityConfig'] = '@xml/network_security_config';
  return config;
}

module.exports = (config) =>
  withDangerousMod(withAndroidManifest(config, addToManifest), ['android', addResources]);
