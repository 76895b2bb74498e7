// Many third-party clients, as test/live/failover/crowd_test.go describes it.
// crowd2.rs or crowd3.rs is appended, with what differs between the versions.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use ticketing::{Ticket, TicketBroker, TicketError};

const WAIT: Duration = Duration::from_secs(240);
const HOLD: Duration = Duration::from_millis(5);

static STOP: AtomicBool = AtomicBool::new(false);

async fn take_turn(broker: &TicketBroker, lease: Duration) -> String {
    let ticket = match acquire(broker, lease).await {
        Ok(ticket) => ticket,
        Err(error) => return format!("0 {error:?}"),
    };
    let token = ticket.token();
    tokio::time::sleep(HOLD).await;
    match release(ticket).await {
        Ok(true) => format!("{token} released"),
        Ok(false) => format!("{token} not held"),
        Err(error) => format!("{token} {error:?}"),
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let args: Vec<String> = std::env::args().collect();
    let lease = Duration::from_secs(args[2].parse().unwrap());
    let mut clients = tokio::task::JoinSet::new();
    for number in 0..args[1].parse::<u32>().unwrap() {
        let broker = connect(&args[3], &args[4], &args[5..]).unwrap();
        clients.spawn(async move {
            while !STOP.load(Ordering::Relaxed) {
                let turn = take_turn(&broker, lease).await;
                println!("{number} {turn}");
            }
        });
    }
    std::thread::spawn(|| {
        std::io::read_to_string(std::io::stdin()).unwrap();
        STOP.store(true, Ordering::Relaxed);
    });
    clients.join_all().await;
}
