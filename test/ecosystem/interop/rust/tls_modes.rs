//! The client's TLS modes against a server, or a cluster, that requires a secret. The
//! settings come from the environment.

use std::{env, path::PathBuf, time::Duration};
use ticketing::{TicketBroker, TlsMode};

const WAIT: Duration = Duration::from_secs(20);
/// A rejected client does not get in later either.
const REJECTION_WAIT: Duration = Duration::from_secs(5);
const LEASE: Duration = Duration::from_secs(30);

fn var(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("{name} is not set"))
}

fn file(name: &str) -> PathBuf {
    PathBuf::from(var(name))
}

/// Whether a client gets in within a time, and takes turns.
async fn works(token: &str, tls: TlsMode, within: Duration) -> bool {
    let addrs = var("TLS_ADDRS");
    let broker = TicketBroker::builder().addrs(addrs.split(',')).token(token).tls(tls).connect().unwrap();
    if !broker.wait_ready(within).await {
        return false;
    }
    let Ok(first) = broker.acquire("wrapped", WAIT, LEASE).await else {
        return false;
    };
    let token = first.token();
    first.release().await.unwrap();
    let second = broker.acquire("wrapped", WAIT, LEASE).await.unwrap();
    assert!(second.token() > token);
    second.release().await.unwrap();
    true
}

#[tokio::test(flavor = "multi_thread")]
async fn an_authority_from_a_file() {
    assert!(works(&var("TLS_TOKEN"), TlsMode::Ca(file("TLS_CA")), WAIT).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_verification() {
    assert!(works(&var("TLS_TOKEN"), TlsMode::InsecureSkipVerify, WAIT).await);
}

/// The environment says that they are in the same file.
#[tokio::test(flavor = "multi_thread")]
async fn the_authorities_of_the_system() {
    assert!(works(&var("TLS_TOKEN"), TlsMode::SystemRoots, WAIT).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_authority_is_not_trusted() {
    assert!(!works(&var("TLS_TOKEN"), TlsMode::Ca(file("TLS_OTHER_CA")), REJECTION_WAIT).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn tls_does_not_replace_the_secret() {
    assert!(!works("wrong", TlsMode::Ca(file("TLS_CA")), REJECTION_WAIT).await);
}
