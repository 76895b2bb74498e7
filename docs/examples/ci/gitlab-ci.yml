# .gitlab-ci.yml
#
# Tests on GPUs and on a board, and then on staging. docs/CI.md prepares the server and the pool files.
# Commands that begin with ./ are your own, and gpu and board are tags of your runners.
#
# This is for the shell executor, and needs GNU tail. KEEP THE LINE IN before_script, and repeat it in any job that has
# its own. A runner from GitLab's packages starts jobs through su, which kills only the job's outermost shell. Without
# the line, a cancelled job would go on waiting, and then deploy.
workflow:
  rules:
    - if: $CI_MERGE_REQUEST_IID

variables:
  TICKET_SECRETS_DIR: /etc/ticket/secrets
  TICKET_NOTE: $CI_JOB_URL

default:
  before_script:
    # When the job's shell has ended, stop the rest of its process group.
    - (tail --pid=$$ -f /dev/null && kill -TERM -$$ &) >/dev/null 2>&1

gpu:
  tags: [gpu]
  timeout: 2h
  parallel:
    matrix:
      - SUITE: [training, inference]
  script:
    - ticket run --pool /etc/ticket/gpus --take 2 -- ./test-gpu "$SUITE"

board:
  tags: [board]
  timeout: 2h
  script:
    - ticket run --pool /etc/ticket/boards --check /etc/ticket/check-board -- ./test-board

staging:
  stage: deploy
  timeout: 2h
  script:
    - ticket run staging --wait 1h --end-leftovers -- sh -c './deploy && ./test-staging'
