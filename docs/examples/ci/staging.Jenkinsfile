// ci/staging.Jenkinsfile
//
// Deploys a pull request to staging, and keeps that until free-staging.Jenkinsfile runs. It needs the script ci/staging,
// and replaces the stage "Staging" of the Jenkinsfile.
//
// A multibranch pipeline has a job for each pull request, whose name, such as shop/PR-12, serves as the holder ID.
pipeline {
  agent any
  options { disableConcurrentBuilds() }
  environment {
    TICKET_SECRETS_DIR = '/etc/ticket/secrets'
    PULL_REQUEST = "${env.JOB_NAME}"
  }
  stages {
    stage('Deploy') {
      when { changeRequest() }
      steps {
        sh 'ci/staging take'
        sh 'ci/staging use ./deploy'
      }
    }
  }
}
