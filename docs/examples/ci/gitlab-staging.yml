# ci/staging.yml
#
# Deploys a merge request to staging, and keeps that until the merge request is closed. It needs the script ci/staging.
# In .gitlab-ci.yml, replace the job "staging" with the line "include: ci/staging.yml".
#
# GitLab runs free-staging when the merge request is merged or closed. Some versions do so only if the latest pipeline
# has run deploy. Otherwise start the job by hand.
# https://docs.gitlab.com/ci/environments/#stop-an-environment-when-a-merge-request-is-merged-or-closed
variables:
  PULL_REQUEST: $CI_PROJECT_PATH/$CI_MERGE_REQUEST_IID

deploy:
  stage: deploy
  timeout: 2h
  environment:
    name: staging/$CI_MERGE_REQUEST_IID
    on_stop: free-staging
  script:
    - ci/staging take
    - ci/staging use ./deploy

free-staging:
  stage: deploy
  needs: []
  when: manual
  allow_failure: true
  environment:
    name: staging/$CI_MERGE_REQUEST_IID
    action: stop
  script:
    - ci/staging free
