//! What the client's own tests leave out, against a server or a cluster that requires a
//! secret. The settings come from the environment.

use std::{
    env,
    path::PathBuf,
    process::Command,
    time::{Duration, Instant},
};
use ticketing::{BrokerMode, ReleaseOutcome, TicketBroker, TicketError, TlsMode};

const NONE: Duration = Duration::ZERO;
const WAIT: Duration = Duration::from_secs(15);
const LEASE: Duration = Duration::from_secs(30);
const WORK: Duration = Duration::from_secs(1);

fn var(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("{name} is not set"))
}

fn addrs(name: &str) -> Vec<String> {
    var(name).split(',').map(str::to_owned).collect()
}

fn fingerprint() -> Option<[u8; 32]> {
    let text = env::var("WIRE3_FINGERPRINT").ok()?;
    let bytes: Vec<u8> = (0..32).map(|i| u8::from_str_radix(&text[2 * i..2 * i + 2], 16).unwrap()).collect();
    Some(bytes.try_into().unwrap())
}

fn mode(fingerprint: Option<[u8; 32]>) -> BrokerMode {
    match fingerprint {
        None => BrokerMode::Single,
        Some(identity_fingerprint) => BrokerMode::Cluster { identity_fingerprint },
    }
}

fn connect(addrs: Vec<String>, token: &str, mode: BrokerMode, tls: TlsMode) -> TicketBroker {
    TicketBroker::builder().addrs(addrs).token(token).mode(mode).tls(tls).connect().unwrap()
}

async fn broker() -> TicketBroker {
    let broker = connect(addrs("WIRE3_ADDRS"), &var("WIRE3_TOKEN"), mode(fingerprint()), TlsMode::Off);
    assert!(broker.wait_ready(WAIT).await, "no server is ready");
    broker
}

async fn is_held(broker: &TicketBroker, key: &str) -> bool {
    match broker.acquire(key, NONE, LEASE, WORK).await {
        Ok(ticket) => {
            ticket.release().await.unwrap();
            false
        }
        Err(TicketError::Timeout) => true,
        Err(error) => panic!("{key}: {error}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_set_is_held_whole_and_freed_whole() {
    let broker = broker().await;
    let keys = ["whole/b", "whole/a", "whole/c"];
    let set = broker.acquire_set(&keys, WAIT, LEASE, WORK).await.unwrap();
    for key in keys {
        assert!(is_held(&broker, key).await, "{key} is not held");
    }
    let token = set.token();
    assert_eq!(set.release().await.unwrap(), ReleaseOutcome::Released);
    for key in keys {
        assert!(!is_held(&broker, key).await, "{key} is held");
    }
    let largest: Vec<String> = (0..16).map(|i| format!("whole/{i:0>120}")).collect();
    let largest: Vec<&str> = largest.iter().map(String::as_str).collect();
    let set = broker.acquire_set(&largest, WAIT, LEASE, WORK).await.unwrap();
    assert!(set.token() > token);
    set.release().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_set_that_waits_keeps_its_place() {
    let broker = broker().await;
    let holder = broker.acquire("place/b", WAIT, LEASE, WORK).await.unwrap();
    let waiting = tokio::spawn({
        let broker = broker.clone();
        async move { broker.acquire_set(&["place/a", "place/b"], WAIT, LEASE, WORK).await }
    });
    // place/a is nobody's, and becomes one that others can't have.
    let begun = Instant::now();
    while !is_held(&broker, "place/a").await {
        assert!(begun.elapsed() < WAIT, "it is not reserved");
    }
    assert_eq!(holder.release().await.unwrap(), ReleaseOutcome::Released);
    let set = waiting.await.unwrap().unwrap();
    assert_eq!(set.release().await.unwrap(), ReleaseOutcome::Released);
}

#[tokio::test(flavor = "multi_thread")]
async fn sets_that_cross_all_get_their_turn() {
    let broker = broker().await;
    let mut tasks = tokio::task::JoinSet::new();
    for i in 0..40 {
        let broker = broker.clone();
        tasks.spawn(async move {
            let (a, b) = (format!("cross/{}", i % 5), format!("cross/{}", (i * 3 + 1) % 5));
            let set = broker.acquire_set(&[&a, &b, "cross/all"], Duration::from_secs(60), LEASE, WORK).await.unwrap();
            set.release().await.unwrap()
        });
    }
    while let Some(outcome) = tasks.join_next().await {
        assert_eq!(outcome.unwrap(), ReleaseOutcome::Released);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn wait_zero_is_one_try() {
    let broker = broker().await;
    let ticket = broker.acquire("zero", NONE, LEASE, WORK).await.unwrap();
    let begun = Instant::now();
    assert!(matches!(broker.acquire("zero", NONE, LEASE, WORK).await, Err(TicketError::Timeout)));
    assert!(matches!(broker.acquire_set(&["zero", "zero/2"], NONE, LEASE, WORK).await, Err(TicketError::Timeout)));
    assert!(begun.elapsed() < WAIT, "they have waited");
    ticket.release().await.unwrap();
}

/// A time-out that comes too late is no time-out to this client, and costs it the
/// connection with all that waits there. The client leaves a margin of only a tenth of a
/// second, which a test cannot widen, and which the tests beside this one can use up.
#[tokio::test(flavor = "multi_thread")]
async fn a_wait_ends_in_time_and_the_connection_lives() {
    for n in 0..10 {
        if ends_in_time(&format!("late/{n}/1"), &format!("late/{n}/2")).await {
            return;
        }
    }
    panic!("each time-out came too late");
}

async fn ends_in_time(taken: &str, handed_on: &str) -> bool {
    let broker = broker().await;
    let first = broker.acquire(taken, WAIT, LEASE, WORK).await.unwrap();
    let other = broker.acquire(handed_on, WAIT, LEASE, WORK).await.unwrap();
    let waiting = tokio::spawn({
        let (broker, key) = (broker.clone(), handed_on.to_owned());
        async move { broker.acquire(&key, Duration::from_secs(20), LEASE, WORK).await }
    });
    for _ in 0..2 {
        let begun = Instant::now();
        match broker.acquire(taken, Duration::from_secs(1), LEASE, WORK).await {
            Err(TicketError::Timeout) => assert!(begun.elapsed() > Duration::from_millis(500), "it has hardly waited"),
            Err(TicketError::Indeterminate) => return false,
            outcome => panic!("{outcome:?}"),
        }
    }
    other.release().await.unwrap();
    waiting.await.unwrap().unwrap().release().await.unwrap();
    first.release().await.unwrap();
    true
}

#[tokio::test(flavor = "multi_thread")]
async fn a_ticket_that_is_gone_is_not_released_again() {
    let broker = broker().await;
    let short = broker.acquire_set(&["gone/a", "gone/b"], WAIT, Duration::from_secs(3), NONE).await.unwrap();
    let next = broker.acquire("gone/b", WAIT, LEASE, WORK).await.unwrap();
    assert!(next.token() > short.token());
    assert_eq!(short.release().await.unwrap(), ReleaseOutcome::AlreadyGoneOrNotCurrent);
    assert!(is_held(&broker, "gone/b").await);
    next.release().await.unwrap();
}

async fn assert_rejected(broker: TicketBroker) {
    assert!(!broker.wait_ready(Duration::from_secs(2)).await);
    assert!(matches!(broker.acquire("k", WAIT, LEASE, NONE).await, Err(TicketError::Auth)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_secret_is_refused() {
    assert_rejected(connect(addrs("WIRE3_ADDRS"), "another-of-sixteen-bytes", mode(fingerprint()), TlsMode::Off)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_fingerprint_is_refused() {
    if let Some(mut wrong) = fingerprint() {
        wrong[31] ^= 1;
        assert_rejected(connect(addrs("WIRE3_ADDRS"), &var("WIRE3_TOKEN"), mode(Some(wrong)), TlsMode::Off)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn members_in_another_order_are_noticed() {
    if let Some(right) = fingerprint() {
        let mut rotated = addrs("WIRE3_ADDRS");
        rotated.rotate_left(1);
        let broker = connect(rotated, &var("WIRE3_TOKEN"), mode(Some(right)), TlsMode::Off);
        assert!(!broker.wait_ready(Duration::from_secs(2)).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn by_tls() {
    let ca = || TlsMode::Ca(PathBuf::from(var("WIRE3_CA")));
    let broker = connect(addrs("WIRE3_TLS_ADDRS"), &var("WIRE3_TOKEN"), mode(fingerprint()), ca());
    assert!(broker.wait_ready(WAIT).await);
    let set = broker.acquire_set(&["tls/a", "tls/b"], WAIT, LEASE, WORK).await.unwrap();
    assert_eq!(set.release().await.unwrap(), ReleaseOutcome::Released);
    let plain = connect(addrs("WIRE3_TLS_ADDRS"), &var("WIRE3_TOKEN"), mode(fingerprint()), TlsMode::Off);
    assert!(!plain.wait_ready(Duration::from_secs(2)).await);
}

/// Kills the leader while a client waits there. test/live/failover covers a graceful stop.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "kills the server"]
async fn a_wait_is_indeterminate_when_the_leader_is_killed() {
    let broker = broker().await;
    let holder = broker.acquire("open", WAIT, LEASE, WORK).await.unwrap();
    let waiting = tokio::spawn({
        let broker = broker.clone();
        async move { broker.acquire_set(&["open", "open/free"], Duration::from_secs(20), LEASE, WORK).await }
    });
    let begun = Instant::now();
    while !is_held(&broker, "open/free").await {
        assert!(begun.elapsed() < WAIT, "it does not wait");
    }
    assert!(Command::new("kill").args(["-KILL", &var("WIRE3_PID")]).status().unwrap().success());
    let begun = Instant::now();
    let outcome = waiting.await.unwrap();
    assert!(matches!(outcome, Err(TicketError::Indeterminate)), "{outcome:?}");
    assert!(begun.elapsed() < WAIT, "it has waited on");
    drop(holder);
}
