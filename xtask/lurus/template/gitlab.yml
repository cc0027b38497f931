# The inputs of a release, and of a rollout by hand. They need GitLab 17.11 or later.
spec:
  inputs:
    image:
      description: To release an image, its name in spec/images.toml, or several with commas
      default: ""
      regex: ^[a-z0-9,-]*$
    tag:
      description: TAG or TAG@sha256:DIGEST, for all images or one for each
      default: ""
      regex: ^[A-Za-z0-9_.@:,-]*$
    environment:
      description: To roll out by hand, where to
      default: none
      options: [none, staging, production]
    options:
      description: Options of that rollout, such as --without HOST, --unlock or --plan
      default: ""
      regex: ^[a-z0-9 =-]*$
---
workflow:
  auto_cancel:
    # Otherwise the commit of one release cancels the releases that wait for it.
    on_new_commit: none

default:
  image: rust:1.100.1
  cache:
    key: lurus
    paths: [.cargo-home/registry, target]

variables:
  GIT_DEPTH: 0
  CARGO_HOME: $CI_PROJECT_DIR/.cargo-home
  # Fails if Cargo.lock does not fit, where cargo would choose other versions.
  CARGO_ALIAS_XTASK: run --locked --bin xtask --
  PUSH_URL: $CI_PROJECT_URL.git
  RELEASE_IMAGE: "$[[ inputs.image ]]"
  RELEASE_TAG: "$[[ inputs.tag ]]"
  MANUAL_ENVIRONMENT: "$[[ inputs.environment ]]"
  MANUAL_OPTIONS: "$[[ inputs.options ]]"

# Checks every cluster and its sealed secrets, and that generated/ matches spec/. None of this needs a key.
# For a merge request, the job prints its cost for the running clusters.
generated:
  script:
    - |
      if [ -n "$CI_MERGE_REQUEST_DIFF_BASE_SHA" ]; then
        cargo xtask diff --base "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --markdown | tee diff.md
      fi
    # To also get this as a comment on the merge request, set the variable COMMENT_TOKEN to a project access token.
    - |
      if [ -n "$CI_MERGE_REQUEST_IID" ] && [ -n "$COMMENT_TOKEN" ]; then
        curl --fail --silent --show-error --header "PRIVATE-TOKEN: $COMMENT_TOKEN" --data-urlencode body@diff.md \
          "$CI_API_V4_URL/projects/$CI_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes"
      fi
    - cargo xtask check --deny-warnings
    - cargo test --locked
    # A revert or a rebase can endanger data without `gen` asking. The comment has the command that allows it.
    - |
      if [ -n "$CI_MERGE_REQUEST_DIFF_BASE_SHA" ]; then
        cargo xtask diff --base "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --deny-dangers
      fi
  artifacts:
    when: always
    paths: [diff.md]
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $RELEASE_IMAGE == "" && $MANUAL_ENVIRONMENT == "none"

# Tries the images of a merge request that changes a pin or a Dockerfile. The runner has to be privileged, as those of GitLab.com are.
images:
  timeout: 45m
  before_script:
    # Containers mount files of the job, and publish ports to it, so Docker runs in the job and not as a service.
    - apt-get update && apt-get install --yes docker.io docker-cli docker-buildx docker-compose
    - dockerd --data-root "$CI_BUILDS_DIR/docker-$CI_JOB_ID" >/tmp/dockerd.log 2>&1 &
    - timeout 60 sh -c 'until docker info >/dev/null 2>&1; do sleep 1; done' || { cat /tmp/dockerd.log; false; }
    # For a private image, run `docker login` here, with a token that can only pull.
  script:
    - ci/try-images.sh shop
  after_script:
    - cargo xtask down shop --volumes
    - docker system prune --all --force
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      changes: [spec/images.toml, "**/Dockerfile"]

# Renovate only changes spec/images.toml. GEN_TOKEN may push to its branches, and must not be able to push to the default branch.
regenerate:
  script:
    - PUSH_TOKEN=${GEN_TOKEN:?} ci/push.sh "$CI_MERGE_REQUEST_SOURCE_BRANCH_NAME"
  rules:
    - if: $CI_MERGE_REQUEST_SOURCE_BRANCH_NAME =~ /^renovate\// && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_PROJECT_ID

# Reports known bugs and ended support. The result changes with the date, so it only warns.
pins:
  script:
    - cargo xtask pins
  allow_failure: true
  rules:
    - if: $CI_MERGE_REQUEST_SOURCE_BRANCH_NAME =~ /^renovate\//

# Commits a new tag to the default branch, whose next pipeline deploys it. The application's pipeline starts it:
#   curl --fail -F "token=$TRIGGER_TOKEN" -F ref=main -F 'inputs[image]=web' -F 'inputs[tag]=1.4.2' "$CI_API_V4_URL/projects/ID/trigger/pipeline"
# RELEASE_TOKEN may push to the default branch. It is a protected variable of the environment `release`.
release:
  environment:
    name: release
    action: access
  # Set the group's process mode to `oldest_first`, or an older tag can land last. Only GitLab's API can do that.
  resource_group: release
  script:
    - PUSH_TOKEN=${RELEASE_TOKEN:?} ci/push.sh "$CI_DEFAULT_BRANCH" "$RELEASE_IMAGE" "$RELEASE_TAG"
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $RELEASE_IMAGE != ""

# To deploy, set the variable DEPLOY to `true`, or to `staging` to leave production to the job `rollout`.
# LURUS_KEY and DEPLOY_SSH_KEY_FILE (of the type File) are variables of the environments. Mark them as protected: otherwise a pipeline
# of any branch can read them.
.deploy:
  stage: deploy
  timeout: 3h
  before_script:
    - command -v age || { apt-get update && apt-get install --yes age; }
    - ci/keep-program.sh
  # For emergencies, such as a rollout that has failed.
  artifacts:
    name: program-$CI_COMMIT_SHA
    when: always
    expire_in: 1 year
    paths: [target/program.tar.gz]

staging:
  extends: .deploy
  needs: [generated]
  environment: staging
  resource_group: staging
  script:
    - ci/deploy.sh shop-staging
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $RELEASE_IMAGE == "" && $MANUAL_ENVIRONMENT == "none" && ($DEPLOY == "true" || $DEPLOY == "staging")

production:
  extends: .deploy
  needs: [staging]
  environment: production
  resource_group: production
  script:
    - ci/deploy.sh shop
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $RELEASE_IMAGE == "" && $MANUAL_ENVIRONMENT == "none" && $DEPLOY == "true"

# Rolls out to one cluster by hand, for example past a dead host or a stale lock: Build > Pipelines > New pipeline.
rollout:
  extends: .deploy
  environment: "$[[ inputs.environment ]]"
  # Shared with the jobs above, so that --unlock cannot take the lock of a running job.
  resource_group: "$[[ inputs.environment ]]"
  script:
    - if [ "$MANUAL_ENVIRONMENT" = production ]; then cluster=shop; else cluster=shop-staging; fi
    - ROLLOUT_OPTIONS=${MANUAL_OPTIONS:-$ROLLOUT_OPTIONS} ci/deploy.sh "$cluster"
  rules:
    # The application's trigger token must not be able to skip staging or a safeguard.
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH && $RELEASE_IMAGE == "" && $MANUAL_ENVIRONMENT != "none" && $CI_PIPELINE_SOURCE == "web"
