# Each group of updates gets one pull request a month. The pins of Airflow are left out,
# because they must change together with Airflow itself.
version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /scripts/compare, /sdk/go/otelfastqueue, /systemtest/sdk/go]
    schedule: {interval: monthly}
    groups:
      # These have their own proposal, because they must fit each other: docs/decisions/log-storage.md
      raft: {patterns: ['github.com/hashicorp/raft*', github.com/hashicorp/go-metrics]}
      go: {patterns: ['*']}
  - package-ecosystem: pip
    directories:
      - /scripts/compare/libraries
      - /scripts/site
      - /sdk/python
      - /sdk/python/framework_tests
      - /systemtest/libraries/testdata
      - /systemtest/libraries/testdata/celery_shop
      - /systemtest/libraries/testdata/leave_sqs
      - /systemtest/libraries/testdata/packaged
    exclude-paths: ['**/airflow/**']
    schedule: {interval: monthly}
    versioning-strategy: increase-if-necessary # keeps the minimum versions that users have
    groups:
      python: {patterns: ['*'], update-types: [minor, patch]}
      python-major: {patterns: ['*'], update-types: [major]}
  - package-ecosystem: npm
    directories:
      - /
      - /httpd/console/testdata/provider
      - /scripts/compare/libraries
      - /sdk/typescript
      - /systemtest/libraries/testdata
      - /systemtest/relay/testdata/databases
      - /systemtest/relay/testdata/express
      - /systemtest/relay/testdata/nestjs
      - /systemtest/sdk/node
    schedule: {interval: monthly}
    versioning-strategy: increase-if-necessary
    groups:
      node: {patterns: ['*'], update-types: [minor, patch]}
      node-major: {patterns: ['*'], update-types: [major]}
  - package-ecosystem: maven
    directories:
      - /scripts/compare/libraries/java
      - /sdk/java
      - /systemtest/sdk/java
      - /systemtest/sdk/spring
    schedule: {interval: monthly}
    groups:
      java: {patterns: ['*'], update-types: [minor, patch]}
      java-major: {patterns: ['*'], update-types: [major]}
  - package-ecosystem: docker
    directory: /deploy
    schedule: {interval: monthly}
    groups:
      image: {patterns: ['*']}
  - package-ecosystem: docker-compose
    directory: /deploy
    schedule: {interval: monthly}
    groups:
      compose: {patterns: ['*']}
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
    groups:
      actions: {patterns: ['*']}
