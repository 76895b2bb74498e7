// ci/free-staging.Jenkinsfile
//
// Frees the environment that staging.Jenkinsfile has taken for a pull request.
//
// Jenkins starts no build for a closed pull request, but deletes its job as the "Orphaned Item Strategy" says. Let the
// plugin Multibranch Action Triggers then start this ordinary pipeline from your main branch:
// https://github.com/jenkinsci/multibranch-action-triggers-plugin
pipeline {
  agent any
  parameters {
    string(name: 'SOURCE_PROJECT_FULL_NAME', description: 'The job of the pull request, such as shop/PR-12')
  }
  environment {
    TICKET_SECRETS_DIR = '/etc/ticket/secrets'
    PULL_REQUEST = "${params.SOURCE_PROJECT_FULL_NAME}"
  }
  stages {
    stage('Free staging') {
      steps { sh 'ci/staging free' }
    }
  }
}
