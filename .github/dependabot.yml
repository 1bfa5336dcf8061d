version: 2
updates:
  # The root lock file also covers the workspaces.
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    # Each major update gets its own pull request.
    groups:
      npm-production:
        dependency-type: production
        update-types: [minor, patch]
      npm-development:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # Not published on npm. The version is pinned in tools/release/uws.ts and tests/harness/uws-library.ts.
      - dependency-name: uWebSockets.js
      # The types follow the oldest supported Node version.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: npm
    directory: /clients/mobile
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      mobile:
        patterns: ["*"]
    ignore:
      # Each Expo SDK dictates the versions of its modules, React and React Native, so upgrade these by hand.
      - dependency-name: "*"
        update-types: ["version-update:semver-major"]
      - dependency-name: "react*"
        update-types: ["version-update:semver-minor"]

  - package-ecosystem: docker
    directory: /
    schedule:
      interval: monthly

  - package-ecosystem: docker-compose
    directory: /
    schedule:
      interval: monthly

  - package-ecosystem: pip
    directories: [/clients/python, /clients/server-python, /tests/openapi]
    schedule:
      interval: monthly
    groups:
      pip:
        patterns: ["*"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      github-actions:
        patterns: ["*"]

  - package-ecosystem: gomod
    directories: [/clients/go, /examples/go-gateway]
    schedule:
      interval: monthly
    # go.mod lists every module as indirect, and Dependabot skips those by default.
    allow:
      - dependency-type: all
    groups:
      gomod:
        patterns: ["*"]

  - package-ecosystem: maven
    directories:
      [/clients/java, /clients/kotlin, /tests/browser/mobile/kotlin, /tests/cassandra, /tests/kafka]
    schedule:
      interval: monthly
    groups:
      maven:
        patterns: ["*"]
